//! One interface over a plain producer and a transactional one.

use klog_base::quoted;
use klog_client::{
    Client, Delivery, ErrorClass, ProduceError, Producer, ProducerConfig, ProducerRecord, Totals,
    TransactionError, TransactionalProducer,
};
use klog_console::connect::explain;
use klog_console::exit::advise;

/// A plain producer, or a transactional one with an open transaction.
pub enum AnyProducer {
    /// Each record counts once it is delivered.
    Plain(Producer),
    /// All records are committed together.
    Transactional { id: String, producer: Box<TransactionalProducer> },
}

impl AnyProducer {
    /// Opens the producer that `config` describes, and begins the transaction if there is one.
    ///
    /// # Errors
    /// If the coordinator refuses the transactional id.
    pub async fn open(client: &Client, config: ProducerConfig) -> anyhow::Result<AnyProducer> {
        let Some(id) = config.transactional_id.clone() else {
            return Ok(AnyProducer::Plain(Producer::new(client, config)));
        };
        let begun = async {
            let producer = TransactionalProducer::init(client, config).await?;
            producer.begin()?;
            Ok(producer)
        };
        let producer = begun.await.map_err(|error: TransactionError| {
            explain(error).context(format!("cannot use the transactional id {id}"))
        })?;
        Ok(AnyProducer::Transactional { id, producer: Box::new(producer) })
    }

    /// The transactional id of the open transaction.
    pub fn transactional_id(&self) -> Option<&str> {
        match self {
            AnyProducer::Plain(_) => None,
            AnyProducer::Transactional { id, .. } => Some(id),
        }
    }

    /// Sends one record.
    ///
    /// # Errors
    /// If the producer does not accept the record.
    pub async fn send(&self, record: ProducerRecord) -> Result<Delivery, ProduceError> {
        match self {
            AnyProducer::Plain(producer) => producer.send(record).await,
            AnyProducer::Transactional { producer, .. } => producer.send(record).await,
        }
    }

    /// How many records were delivered and how many failed so far.
    pub fn totals(&self) -> Totals {
        match self {
            AnyProducer::Plain(producer) => producer.totals(),
            AnyProducer::Transactional { producer, .. } => producer.totals(),
        }
    }

    /// Waits for all deliveries of a plain producer. A transaction waits only at its end.
    pub async fn flush(&self) {
        if let AnyProducer::Plain(producer) = self {
            producer.flush().await;
        }
    }

    /// Waits for all deliveries, and commits the transaction.
    ///
    /// # Errors
    /// If the transaction is not committed, or its state is unknown.
    pub async fn complete(&self) -> anyhow::Result<()> {
        match self {
            AnyProducer::Plain(producer) => {
                producer.flush().await;
                Ok(())
            }
            AnyProducer::Transactional { id, producer } => match producer.commit().await {
                Ok(()) => Ok(()),
                Err(error) => {
                    if error.class() == ErrorClass::Abortable {
                        self.abort().await;
                    }
                    Err(not_committed(id, error))
                }
            },
        }
    }

    /// Aborts the transaction. A plain producer waits for its deliveries instead.
    pub async fn abort(&self) {
        match self {
            AnyProducer::Plain(producer) => producer.flush().await,
            AnyProducer::Transactional { id, producer } => {
                if let Err(error) = producer.abort().await {
                    tracing::warn!(
                        "cannot abort transaction {id}, the broker aborts it after its timeout: {error}"
                    );
                }
            }
        }
    }
}

fn not_committed(id: &str, error: TransactionError) -> anyhow::Error {
    if error.class() == ErrorClass::Retriable {
        let error = explain(error).context("the transaction may or may not be committed");
        return advise(
            error,
            format!("`klog transactions describe {word}` shows its state", word = quoted(id)),
        );
    }
    explain(error).context("the transaction is not committed")
}
