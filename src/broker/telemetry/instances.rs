//! The clients that a node remembers, by user. One user may fill all places and series while no
//! other needs them. At a limit, the user with the most gives way.

use std::collections::{BTreeMap, BinaryHeap};

use klog_base::HashMap;

use super::otlp::{Sample, Series};
use super::subscription::ClientInstance;
use klog_base::{ErrorCode, TopicId};

/// The most clients that a node remembers, as in Kafka.
pub(crate) const MAX_INSTANCES: usize = 16_384;

#[derive(Debug, Default)]
pub(crate) struct Instance {
    pub subscription_id: i32,
    /// The earliest times of the next requests.
    pub next_get: i64,
    pub next_push: i64,
    pub expires_at: i64,
    pub has_terminated: bool,
    samples: BTreeMap<Series, Sample>,
}

#[derive(Debug, Default)]
struct User {
    instances: BTreeMap<TopicId, Instance>,
    series: usize,
}

#[derive(Debug, Default)]
pub(crate) struct Instances(HashMap<String, User>);

impl Instances {
    pub(crate) fn count(&self) -> usize {
        self.0.values().map(|user| user.instances.len()).sum()
    }

    pub(crate) fn contains(&self, client: &ClientInstance) -> bool {
        self.0.get(&client.user).is_some_and(|user| user.instances.contains_key(&client.id))
    }

    /// # Errors
    /// INVALID_REQUEST for the id of another user's client; THROTTLING_QUOTA_EXCEEDED without a place.
    pub(crate) fn find_or_add(
        &mut self,
        client: &ClientInstance,
    ) -> Result<&mut Instance, ErrorCode> {
        if !self.contains(client) {
            if self.0.values().any(|user| user.instances.contains_key(&client.id)) {
                return Err(ErrorCode::InvalidRequest);
            }
            if self.count() >= MAX_INSTANCES {
                self.free_place(&client.user).ok_or(ErrorCode::ThrottlingQuotaExceeded)?;
            }
        }
        Ok(self.0.entry(client.user.clone()).or_default().instances.entry(client.id).or_default())
    }

    fn free_place(&mut self, for_user: &str) -> Option<()> {
        let own = self.0.get(for_user).map_or(0, |user| user.instances.len());
        let largest = self.0.values_mut().max_by_key(|user| user.instances.len());
        let largest = largest.filter(|user| user.instances.len() > own + 1)?;
        largest.series -= largest.instances.pop_last()?.1.samples.len();
        Some(())
    }

    pub(crate) fn replace_samples(
        &mut self,
        client: &ClientInstance,
        samples: BTreeMap<Series, Sample>,
    ) {
        if let Some(user) = self.0.get_mut(&client.user)
            && let Some(instance) = user.instances.get_mut(&client.id)
        {
            user.series = user.series - instance.samples.len() + samples.len();
            instance.samples = samples;
        }
    }

    /// Drops the series beyond `most`, from the largest clients of the largest users. Returns their
    /// number.
    pub(crate) fn trim(&mut self, most: usize) -> usize {
        let sizes = Vec::from_iter(self.0.values().map(|user| user.series));
        let excess = sizes.iter().sum::<usize>().saturating_sub(most);
        for (user, cut) in self.0.values_mut().zip(cuts(sizes, excess)).filter(|it| it.1 > 0) {
            user.series -= cut;
            let sizes = user.instances.values().map(|it| it.samples.len()).collect();
            for (instance, cut) in user.instances.values_mut().zip(cuts(sizes, cut)) {
                (0..cut).for_each(|_| drop(instance.samples.pop_last()));
            }
        }
        excess
    }

    pub(crate) fn expire(&mut self, now: i64) {
        self.0.retain(|_, user| {
            user.instances.retain(|_, instance| instance.expires_at > now);
            user.series = user.instances.values().map(|it| it.samples.len()).sum();
            !user.instances.is_empty()
        });
    }

    pub(crate) fn samples(&self) -> BTreeMap<Series, Sample> {
        let all = self.0.values().flat_map(|user| user.instances.values());
        all.flat_map(|instance| instance.samples.clone()).collect()
    }
}

/// How much each size loses if `excess` units go one by one, each from the largest.
fn cuts(sizes: Vec<usize>, excess: usize) -> Vec<usize> {
    let mut cuts = vec![0; sizes.len()];
    let mut by_size: BinaryHeap<(usize, usize)> = sizes.into_iter().zip(0..).collect();
    for _ in 0..excess {
        let Some(mut largest) = by_size.peek_mut() else { break };
        largest.0 -= 1;
        cuts[largest.1] += 1;
    }
    cuts
}
