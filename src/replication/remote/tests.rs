//! The folder as a store, documents, and the cache. The simulation tests the manifest.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

use futures_util::FutureExt as _;
use futures_util::future::join_all;
use tempfile::TempDir;
use tokio::runtime::Handle;

use super::cache::{Cache, Progress};
use super::*;
use klog_config::{BucketUrl, RemoteConfig};

fn folder(home: &TempDir) -> RemoteFolder {
    let url = BucketUrl::parse(&format!("file://{}", home.path().display())).unwrap();
    RemoteFolder::open(&url, &RemoteConfig::default()).unwrap().join("a").join("b")
}

#[tokio::test]
async fn racing_conditional_writes_have_one_winner() {
    let home = TempDir::new().unwrap();
    let (folder, mut condition) = (folder(&home), Condition::Absent);
    folder.check_conditions("probe.json").await.unwrap();
    for round in 0..5 {
        let writes =
            (0..8).map(|writer| folder.write("x.json", &(round, writer), condition.clone()));
        let winners = Vec::from_iter(join_all(writes).await.into_iter().flatten());
        let (_, version) = folder.read::<(i32, i32)>("x.json").await.unwrap().unwrap();
        assert_eq!(winners, std::slice::from_ref(&version));
        condition = Condition::Matches(version);
    }
}

#[tokio::test]
async fn store_without_conditions_fails_the_check() {
    #[derive(Debug)]
    struct Careless;
    impl Store for Careless {
        fn get(&self, _: BucketUrl) -> Pending<Option<Object>> {
            Box::pin(async { Ok(None) })
        }
        fn put(&self, _: BucketUrl, _: bytes::Bytes, _: Condition) -> Pending<Version> {
            Box::pin(async { Ok(Version::default()) })
        }
        fn list(&self, _: BucketUrl) -> Pending<Listing> {
            Box::pin(async { Ok(Listing::default()) })
        }
        fn delete(&self, _: BucketUrl, _: Vec<String>) -> Pending<()> {
            Box::pin(async { Ok(()) })
        }
    }
    let folder = RemoteFolder::in_store(&BucketUrl::parse("s3://b").unwrap(), Arc::new(Careless));
    let checked = folder.check_conditions("probe.json").await;
    assert!(matches!(checked, Err(RemoteError::Unconditional { .. })), "{checked:?}");
}

#[tokio::test]
async fn changed_or_contradictory_manifest_is_damage() {
    let home = TempDir::new().unwrap();
    let folder = folder(&home);
    let valid = folder::document(&Manifest { start: 7, ..Manifest::default() });
    let entry = Entry { name: "../other".into(), base: 0, end: 1, ..Entry::default() };
    let mut all = vec![
        folder::document(&Manifest { start: -1, ..Manifest::default() }),
        folder::document(&Manifest { entries: vec![entry], ..Manifest::default() }),
        valid.slice(..20),
    ];
    all.extend((0..valid.len() - 1).step_by(7).map(|at| {
        let mut changed = valid.to_vec();
        changed[at] ^= 1;
        changed.into()
    }));
    for bytes in all {
        folder.put(manifest::MANIFEST, bytes.clone()).await.unwrap();
        assert!(Manifest::load(&folder).await.is_err_and(|it| it.is_damage()), "{bytes:?}");
    }
    folder.put(manifest::MANIFEST, valid).await.unwrap();
    assert_eq!(Manifest::of_partition(&folder).await.unwrap().start, 7);
}

#[tokio::test]
async fn cache_loads_once_and_keeps_its_limit() {
    let (cache, loads) = (Cache::new(100_000, Handle::current()), Arc::new(AtomicUsize::new(0)));
    let load = || -> Pending<usize> {
        let loads = loads.clone();
        Box::pin(async move { Ok(loads.fetch_add(1, SeqCst)) })
    };
    let both = tokio::join!(cache.get("first", 60_000, load), cache.get("first", 60_000, load));
    assert_eq!(both, (Ok(Arc::new(0)), Ok(Arc::new(0))));
    assert!(cache.get("first", 60_000, load).now_or_never().is_some());
    cache.prefetch("ahead", 60_000, load);
    assert!(cache.bytes() < 100_000);
    cache.release("first");
    for key in (0..50).map(|number| number.to_string()) {
        cache.get(&key, 20_000, load).await.unwrap();
        cache.release(&key);
        assert!(cache.bytes() <= 100_000);
    }
}

#[tokio::test]
async fn late_prefetch_keeps_no_spent_object() {
    let cache = Cache::new(100_000, Handle::current());
    let load = || -> Pending<()> { Box::pin(async { Ok(()) }) };
    cache.get("read", 60_000, load).await.unwrap();
    cache.release("read");
    assert!(cache.prefetch("read", 60_000, load).loaded().await.is_some());
    // The next object gets its room at once.
    cache.get("next", 60_000, load).now_or_never();
    assert_eq!((cache.progress("read"), cache.progress("next")), (None, Some(Progress::Reached)));
}

#[test]
fn address_has_one_form() {
    for (given, shown) in
        [("s3://b/", "s3://b"), ("s3://b//x/y/", "s3://b/x/y"), ("file:///a/", "file:///a")]
    {
        assert_eq!(BucketUrl::parse(given).unwrap().to_string(), shown);
    }
    for invalid in ["b", "s3://", "s3://a b/c", "file://a", "file:///", "s3://b/../c", "gs://b"] {
        assert!(BucketUrl::parse(invalid).is_err(), "{invalid}");
    }
}
