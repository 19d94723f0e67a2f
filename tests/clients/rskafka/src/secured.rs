// rskafka on a secured cluster: it writes and reads a record with each way to authenticate.
use crate::{record, Failure};
use rskafka::client::partition::{Compression, UnknownTopicHandling};
use rskafka::client::{ClientBuilder, Credentials, OauthBearerCredentials, SaslConfig};
use rustls::pki_types::{pem::PemObject, CertificateDer, PrivateKeyDer};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;

fn text(way: &Value, field: &str) -> String {
    way[field].as_str().expect(field).to_owned()
}

fn tls(way: &Value) -> Result<rustls::ClientConfig, Failure> {
    let mut roots = rustls::RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(text(way, "authority"))?)?;
    let builder = rustls::ClientConfig::builder().with_root_certificates(roots);
    let own = text(way, "certificate");
    if own.is_empty() {
        return Ok(builder.with_no_client_auth());
    }
    let chain = vec![CertificateDer::from_pem_file(&own)?];
    Ok(builder.with_client_auth_cert(chain, PrivateKeyDer::from_pem_file(&own)?)?)
}

fn sasl(way: &Value) -> Option<SaslConfig> {
    let user = Credentials::new(text(way, "user"), text(way, "password"));
    let token = text(way, "token");
    match text(way, "mechanism").as_str() {
        "PLAIN" => Some(SaslConfig::Plain(user)),
        "SCRAM-SHA-256" => Some(SaslConfig::ScramSha256(user)),
        "SCRAM-SHA-512" => Some(SaslConfig::ScramSha512(user)),
        "OAUTHBEARER" => Some(SaslConfig::Oauthbearer(OauthBearerCredentials {
            callback: Arc::new(move || Box::pin(std::future::ready(Ok(token.clone())))),
            authz_id: None,
            bearer_kvs: Vec::new(),
        })),
        _ => None,
    }
}

async fn attempt(way: &Value) -> Result<(), Failure> {
    let mut builder = ClientBuilder::new(text(way, "servers").split(',').map(str::to_owned).collect());
    if !text(way, "authority").is_empty() {
        builder = builder.tls_config(Arc::new(tls(way)?));
    }
    if let Some(config) = sasl(way) {
        builder = builder.sasl_config(config);
    }
    let client = builder.build().await?;
    let part = client.partition_client(text(way, "topic"), 0, UnknownTopicHandling::Retry).await?;
    let written = record(chrono::Utc::now().timestamp_millis(), 0);
    let offsets = part.produce(vec![written.clone()], Compression::NoCompression).await?;
    let (read, _) = part.fetch_records(offsets[0], 1..1_000_000, 10_000).await?;
    match read.first() {
        Some(first) if first.record == written => Ok(()),
        _ => Err("the record was not read".into()),
    }
}

pub async fn try_all(path: &str) -> Result<(), Failure> {
    for way in serde_json::from_slice::<Vec<Value>>(&std::fs::read(path)?)? {
        let name = text(&way, "name");
        match tokio::time::timeout(Duration::from_secs(30), attempt(&way)).await {
            Ok(Ok(())) => println!("written and read: {name}"),
            failure => println!("{name}: {failure:?}"),
        }
    }
    Ok(())
}
