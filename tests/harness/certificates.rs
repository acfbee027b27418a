//! Certificates, made with the commands of an administrator.

use std::path::Path;
use std::process::Command;

use crate::process::run;
use crate::wait::PATIENCE;

/// Runs each line as a command in `folder`.
pub fn run_lines(folder: &Path, lines: &str) {
    let mut command = Command::new("sh");
    run(command.args(["-ec", lines]).current_dir(folder), b"", PATIENCE).output();
}

/// Makes a CA and the identities `server` and `client` in `folder`, as PEM and PKCS12 files.
pub fn make(folder: &Path) {
    run_lines(folder, OPENSSL);
}

/// Like [`make`], and the JKS files of Java's keytool.
pub fn make_with_java_stores(folder: &Path) {
    make(folder);
    run_lines(folder, KEYTOOL);
}

const OPENSSL: &str = "
    curve='-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes'
    openssl req -x509 $curve -keyout ca.key -out ca.pem -subj '/CN=Test CA' -days 2
    for name in server client; do
        openssl req $curve -keyout $name.key -out $name.csr -subj /CN=$name
        echo subjectAltName=IP:127.0.0.1 > names
        openssl x509 -req -in $name.csr -CA ca.pem -CAkey ca.key -CAcreateserial -days 2 \
            -extfile names -out $name.pem
        openssl pkcs12 -export -in $name.pem -inkey $name.key -name $name -passout pass:store-password \
            -out $name.p12
    done
    openssl pkcs8 -topk8 -in client.key -passout pass:key-password -out encrypted.key
";

const KEYTOOL: &str = "
    keytool -importcert -noprompt -file ca.pem -keystore ca.jks -storetype JKS -storepass store-password
    keytool -importkeystore -srckeystore client.p12 -srcstorepass store-password \
        -destkeystore client.jks -deststoretype JKS -deststorepass store-password
";
