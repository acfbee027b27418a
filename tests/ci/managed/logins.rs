//! The client files of Amazon, Google, Microsoft and Strimzi; token commands; placeholders.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;

use serde_json::json;
use tempfile::TempDir;

use harness::certificates::run_lines;
use harness::managed::cloud::{Cloud, REGION};
use harness::managed::gateway::Gateway;
use harness::process::Running;
use harness::toolkit::{Said, User, finish};
use harness::wait::{PATIENCE, until};

/// Short forms in the files below, whose lines are separated by `|`. A name in capitals is a variable.
const SHORT_FORMS: [(&str, &str); 9] = [
    (
        "<iam>",
        "sasl.mechanism=AWS_MSK_IAM|sasl.client.callback.handler.class=<aws>ClientCallbackHandler|sasl.jaas.config=<aws>LoginModule required",
    ),
    ("<iam token>", "<handler><aws>OAuthBearerLoginCallbackHandler|<jaas>"),
    ("<google>", "<handler>com.google.cloud.hosted.kafka.auth.GcpLoginCallbackHandler|<jaas>;"),
    (
        "<strimzi>",
        "<handler>io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler|<jaas> oauth.token.endpoint.uri=\"http://<cloud>/token\"",
    ),
    ("<issuer>", "~token.endpoint.url=http://<cloud>/token"),
    ("<aws>", "software.amazon.msk.auth.iam.IAM"),
    ("<handler>", "sasl.login.callback.handler.class="),
    (
        "<jaas>",
        "sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required",
    ),
    ("~", "sasl.oauthbearer."),
];

/// Logins with credentials that expire, each after the owner of its credentials.
const RENEWING: &str = "
base-roleSX <iam> awsProfileName=base awsRoleArn=role awsRoleSessionName=S awsRoleExternalId=X;
own-role <iam token> awsRoleArn=role awsRoleAccessKeyId=own awsRoleSecretAccessKey=planted-own;
base-first-second <iam>;|AWS_PROFILE=chained
pod-role <iam token>;|AWS_WEB_IDENTITY_TOKEN_FILE=assertion|AWS_ROLE_ARN=role
process <iam> awsProfileName=process;
sso <iam> awsProfileName=sso;
container <iam>;|AWS_CONTAINER_CREDENTIALS_FULL_URI=http://<cloud>/container|AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=assertion
instance <iam>;|klog.machine.role=true
robot@test:robot@test <google>|GOOGLE_APPLICATION_CREDENTIALS=robot.json
person@test:refresh,gcloud <google>|CLOUDSDK_CONFIG=.
vm@test:machine <google>|klog.machine.role=true
local ~token.endpoint.url=<cloud>/token|~client.id=local|~client.secret=planted-secret
pod,app,https://127.0.0.1/.default AZURE_FEDERATED_TOKEN_FILE=assertion|AZURE_CLIENT_ID=app|AZURE_TENANT_ID=tenant
managed ~metadata.authentication.type=azure_imds|~config=query=api-version=1&resource=hub|~token.endpoint.url=http://<cloud>/identity
pod,kafka <issuer>|~assertion.file=assertion|~scope=kafka
signer <issuer>|~assertion.private.key.file=ec.pem|~assertion.algorithm=ES256|~assertion.claim.iss=signer|~assertion.template.file=template
team,a,b <strimzi> oauth.client.id=team oauth.scope=a oauth.audience=b;|OAUTH_CLIENT_SECRET=planted-secret
command klog.token.command=echo planted/command/$(date +%s%N)
";

/// More ways to get the first credential.
const OTHERS: &str = "
variable <iam>;|AWS_ACCESS_KEY_ID=variable|AWS_SECRET_ACCESS_KEY=planted-variable|AWS_PROFILE=base
base <iam token> awsProfileName=base;|AWS_ACCESS_KEY_ID=variable|AWS_SECRET_ACCESS_KEY=planted-variable|AWS_REGION=
me@test:gcloud <google>|klog.token.command=echo planted/gcloud|GOOGLE_MANAGED_KAFKA_AUTH_PRINCIPAL=me@test
pod <issuer>|~grant.type=urn:ietf:params:oauth:grant-type:jwt-bearer|~assertion.file=assertion
stored <strimzi> oauth.access.token=planted/stored;
pod,team <strimzi> oauth.client.id=team oauth.client.assertion.location=assertion;
pod,cli <strimzi> oauth.client.id=cli oauth.refresh.token.location=assertion;
word,ann <strimzi> oauth.password.grant.username=ann oauth.password.grant.password=planted-word;
filled <issuer>|~client.id=${env:ID}|~client.secret=${f:secrets:a}|config.providers=f|config.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider|ID=filled|acks=${env:UNSET}
a${b} <issuer>|~client.id=a${b}|~client.secret=planted-secret
";

const FILES: &str = r#"
mkdir -p .aws .config/klog/profiles
printf '%s\n' [base] aws_access_key_id=base aws_secret_access_key=planted-base >.aws/credentials
printf '%s\n' '[profile base]' region=eu-west-1 '[profile first]' role_arn=first source_profile=base \
    '[profile chained]' role_arn=second source_profile=first '[profile loop]' role_arn=x source_profile=loop \
    '[profile process]' 'credential_process=aws - - - process' '[profile sso]' sso_session=x >.aws/config
cat >aws <<'END'
#!/bin/sh
printf '{"AccessKeyId":"%s","SecretAccessKey":"planted-%s","SessionToken":"planted/%s/%s","Expiration":"%s"}' \
    $4 $4 $4 $(date +%s%N) $(date -Iseconds -d '2 seconds')
END
chmod +x aws
echo planted-pod >assertion
echo a=planted-secret >secrets
echo '{"payload": {"aud": "issuer"}}' >template
openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:2048 -out rsa.pem
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out ec.pem
"#;

/// A user's home, whose variables point every endpoint at the stand-in.
struct Lab {
    home: TempDir,
    cloud: Cloud,
    gateway: Gateway,
}

impl Lab {
    fn start() -> Lab {
        let home = TempDir::new().unwrap();
        run_lines(home.path(), FILES);
        let keys =
            ["rsa.pem", "ec.pem"].map(|it| fs::read_to_string(home.path().join(it)).unwrap());
        let public =
            |pem: &String| rcgen::KeyPair::from_pem(pem).unwrap().public_key_raw().to_vec();
        let cloud = Cloud::start(keys.iter().map(public).collect());
        let robot = json!({"type": "service_account", "client_email": "robot@test", "private_key": keys[0]});
        let person = json!({
            "type": "authorized_user", "client_id": "gcloud", "client_secret": "planted-secret",
            "refresh_token": "planted-refresh",
        });
        for (name, mut file) in
            [("robot.json", robot), ("application_default_credentials.json", person)]
        {
            file["token_uri"] = format!("http://{}/token", cloud.address).into();
            fs::write(home.path().join(name), file.to_string()).unwrap();
        }
        Lab { home, cloud, gateway: Gateway::start() }
    }

    /// A command whose default profile, `name`, has the `lines`.
    fn command(&self, words: &str, name: &str, lines: &str) -> Command {
        let (home, cloud) = (self.home.path(), &self.cloud.address);
        let mut command = User::at(&self.gateway.address).command(words);
        command.env_clear().current_dir(home).env("HOME", home).env("KLOG_PROFILE", name);
        command.env("PATH", format!("{}:/usr/bin:/bin", home.display()));
        command.env("AWS_REGION", REGION).env("GCE_METADATA_HOST", cloud);
        for name in
            ["AWS_ENDPOINT_URL", "AWS_EC2_METADATA_SERVICE_ENDPOINT", "AZURE_AUTHORITY_HOST"]
        {
            command.env(name, format!("http://{cloud}/"));
        }
        let lines =
            SHORT_FORMS.iter().fold(lines.to_owned(), |it, (short, long)| it.replace(short, long));
        let mut text = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n".to_owned();
        for line in lines.replace("<cloud>", cloud).split('|') {
            match line.split_once('=').filter(|_| line.starts_with(char::is_uppercase)) {
                Some((name, value)) => _ = command.env(name, value),
                None => text += &format!("{line}\n"),
            }
        }
        let file = home.join(format!(".config/klog/profiles/{name}.properties"));
        fs::write(&file, text).unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
        command
    }

    #[track_caller]
    fn run(&self, words: &str, lines: &str) -> Said {
        let said = finish(self.command(words, "lab", lines), b"");
        assert!(!format!("{said:?}").contains("planted"), "{said:?}");
        said
    }

    fn expired(&self, owner: &str) -> usize {
        self.expiries(owner).into_iter().filter(|it| *it < Instant::now()).count()
    }

    /// The ends of the credentials with which `owner` has logged in.
    fn expiries(&self, owner: &str) -> Vec<Instant> {
        let is_own = |it: &str| it.rsplit_once('/').map_or(it, |(name, _)| name) == owner;
        self.gateway
            .state()
            .expiries
            .iter()
            .filter(|(it, _)| is_own(it))
            .map(|(_, end)| *end)
            .collect()
    }
}

fn logins(table: &str) -> impl Iterator<Item = (&str, &str)> {
    table.lines().filter_map(|line| line.split_once(' '))
}

#[test]
fn each_client_file_logs_in_as_its_own_identity() {
    let lab = Lab::start();
    for (owner, lines) in logins(RENEWING).chain(logins(OTHERS)) {
        lab.gateway.state().expiries.clear();
        let said = lab.run("topics list -vv", lines);
        let seen = lab.gateway.state().expiries.clone();
        assert!(said.code == 0 && !lab.expiries(owner).is_empty(), "{owner}: {seen:?} {said:?}");
    }
}

#[test]
fn consumers_outlive_three_expiries_of_each_login() {
    let lab = Lab::start();
    let (user, mut written) = (User::at(&lab.gateway.address), Vec::new());
    user.run("topics create t -p 1").ok();
    let consumers = Vec::from_iter(logins(RENEWING).enumerate().map(|(at, (_, lines))| {
        let start = match at % 3 {
            0 => "-o beginning".into(),
            1 => format!("-g g{at}"),
            _ => format!("-g g{at} -X group.protocol=consumer"),
        };
        Running::start(
            &mut lab.command(&format!("consume t -vv {start}"), &format!("p{at}"), lines),
            b"",
        )
    }));
    until("each login has had three expiries", || {
        let is_done = logins(RENEWING).all(|(owner, _)| lab.expired(owner) >= 3);
        user.feed("produce t", format!("{}\n", written.len())).ok();
        written.push(written.len().to_string());
        consumers.iter().for_each(|it| it.wait_for_lines(written.len(), PATIENCE));
        (is_done && written.len() > 3).then_some(())
    });
    for consumer in consumers {
        assert_eq!(consumer.lines(), written);
        let log = consumer.stop(PATIENCE).stderr;
        assert!(!log.contains("planted"), "{log}");
    }
}

#[test]
fn mirror_outlives_three_expiries_on_both_sides() {
    let lab = Lab::start();
    let (user, mut written) = (User::at(&lab.gateway.address), String::new());
    user.run("topics create t -p 1").ok();
    let owners = ["process", "local"];
    let [_, prepared] = owners.map(|owner| {
        let (_, lines) = logins(RENEWING).find(|(it, _)| *it == owner).unwrap();
        lab.command("", owner, &format!("{lines}|bootstrap.servers={}", lab.gateway.address))
    });
    // A mirror takes no -b.
    let words = "mirror t --rename t=copy --from process --to local --follow -vv";
    let mut command = User { options: Vec::new() }.command(words);
    command.env_clear().envs(prepared.get_envs().filter_map(|(name, value)| Some((name, value?))));
    let mirror = Running::start(&mut command, b"");
    until("both logins have had three expiries", || {
        let is_done = owners.iter().all(|owner| lab.expired(owner) >= 3);
        let line = format!("{}\n", written.len());
        user.feed("produce t", &line).ok();
        written += &line;
        let copied = until("the record is copied", || {
            Some(user.run("consume copy -e").stdout).filter(|it| it.ends_with(&line))
        });
        assert_eq!(copied, written);
        is_done.then_some(())
    });
    let log = mirror.stop(PATIENCE).stderr;
    assert!(!log.contains("planted"), "{log}");
}

#[test]
fn failed_logins_name_their_cause_and_no_secret() {
    let lab = Lab::start();
    let other_key = "AWS_ACCESS_KEY_ID=a|AWS_SECRET_ACCESS_KEY=planted-a";
    for (lines, code, cause) in [
        ("<iam>;", 1, "klog.machine.role=true"),
        ("<google>", 1, "klog.machine.role=true"),
        (&format!("<iam> awsProfileName=typo;|{other_key}"), 1, "the AWS profile typo"),
        (&format!("<iam> awsProfile=base;|{other_key}"), 2, "awsProfileName"),
        (&format!("<iam>;|{other_key}|AWS_REGION="), 1, "set AWS_REGION"),
        (&format!("<iam> awsRoleArn=r awsStsRegion=x/;|{other_key}"), 1, "not a region"),
        ("<iam> awsProfileName=loop;", 1, "cycle"),
        ("<issuer>|~assertion.file=missing", 1, "no credentials from missing"),
        ("<issuer>|~client.secret=${env:UNSET}", 2, "the variable UNSET is not set"),
        ("klog.token.command=echo planted; exit 3", 1, "exit status: 3"),
        ("klog.token.command=echo planted words", 1, "one token"),
        ("klog.token.command=yes planted 2>&-", 1, "more than 1 MiB"),
    ] {
        lab.run("topics list -vv", lines).has(code, &[cause]);
    }
    assert_eq!(lab.cloud.requests.load(Relaxed), 0, "no property allows the metadata service");
    for (lines, cause) in [
        (
            "<iam>;|AWS_ACCESS_KEY_ID=a|AWS_SECRET_ACCESS_KEY=planted|AWS_SESSION_TOKEN=planted",
            "Access denied",
        ),
        ("<strimzi> oauth.refresh.token=planted+/;", "invalid_grant"),
        ("klog.token.command=echo planted", "Access denied"),
    ] {
        lab.run("doctor -vv --timeout 60s --bundle bundle.json", lines).has(1, &[cause]);
        let file = lab.home.path().join("bundle.json");
        let bundle = fs::read_to_string(&file).unwrap();
        assert!(bundle.contains(cause) && !bundle.contains("planted"), "{bundle}");
        fs::remove_file(file).unwrap();
    }
    lab.run("doctor -X klog.token.command=X=planted", "").has(1, &[]);
    lab.gateway.state().login_errors = vec!["[1]: Too many connects", "Session too short"];
    lab.run("topics list", "<iam> awsProfileName=base;").ok();
}

#[test]
fn shared_file_cannot_run_a_program() {
    let lab = Lab::start();
    let (file, line) = (".config/klog/profiles/lab.properties", "klog.token.command=touch ran");
    let refusal = ["may not run a program"];
    for words in ["topics list", "profiles create copy"] {
        lab.run(&format!("{words} --command-config {file}"), line).has(2, &refusal);
    }
    let command = lab.command("topics list", "lab", line);
    run_lines(lab.home.path(), &format!("chmod 666 {file}"));
    finish(command, b"").has(2, &refusal);
    // The saved profile must keep this unknown key as one key.
    let odd = r"~token.endpoint.url=file:///dev/null|klog.token.command\=touch\ ran\ #=x";
    lab.run(&format!("profiles create copy --command-config {file}"), odd).ok();
    lab.run("topics list --profile copy", "").has(1, &["/dev/null"]);
    assert!(!lab.home.path().join("ran").exists());
    lab.run("topics list -X klog.token.command=>ran", "").has(1, &["one token"]);
    assert!(lab.home.path().join("ran").exists());
}
