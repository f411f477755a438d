//! Publishes Events in the background.
//!
//! A cluster may limit the rate of Events, or have a webhook for them that hangs. That must not delay a status.

use std::time::Duration;

use cabloy_model::object_names::FIELD_MANAGER;
use futures::{StreamExt as _, stream};
use k8s_openapi::api::core::v1::ObjectReference;
use kube::Client;
use kube::runtime::events::{Event, Recorder, Reporter};
use tokio::sync::mpsc;
use tracing::{Instrument as _, Span};

use super::truncate_note;
use crate::{api_client::with_deadline, permits::Permits};

/// Maximum number of Events in the queue, and of those that wait for a permit. A thousand new resources fill both.
const MAX_WAITING: usize = 2_500;

/// Maximum number of concurrent requests, and of those for one namespace.
const CONCURRENCY: usize = 16;
const CONCURRENCY_PER_NAMESPACE: usize = 8;

/// Timeout of one request.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Queue of Events, each with the object that it concerns.
#[derive(Clone)]
pub struct Publisher(mpsc::Sender<(Event, ObjectReference, Span)>);

impl Publisher {
    /// Returns a publisher, and the work that sends its Events. That ends after the last clone of the publisher.
    pub fn new(client: &Client) -> (Self, impl Future<Output = ()> + use<>) {
        let reporter = Reporter {
            controller: FIELD_MANAGER.into(),
            instance: std::env::var("HOSTNAME").ok(),
        };
        let recorder = Recorder::new(with_deadline(client.clone(), TIMEOUT), reporter);
        let (sender, mut queue) = mpsc::channel::<(Event, ObjectReference, Span)>(MAX_WAITING);
        let events = stream::poll_fn(move |task| queue.poll_recv(task));
        let permits = Permits::new(CONCURRENCY, CONCURRENCY_PER_NAMESPACE);
        let work = async move {
            let send = async |event: Event, regarding: ObjectReference| {
                let namespace = regarding.namespace.as_deref().unwrap_or_default();
                let publish = async { Box::pin(recorder.publish(&event, &regarding)).await };
                if let Err(error) = permits.run(namespace, publish).await {
                    let reason = &event.reason;
                    tracing::warn!(%error, reason, "an Event could not be published");
                }
            };
            events
                .for_each_concurrent(MAX_WAITING, |(event, regarding, span)| {
                    send(event, regarding).instrument(span)
                })
                .await;
        };
        (Self(sender), work)
    }

    /// Adds an Event to the queue. It is lost if the queue is full, or if the API server refuses it.
    pub fn publish(&self, event: Event, regarding: ObjectReference) {
        let event = Event {
            note: event.note.map(truncate_note),
            ..event
        };
        if let Err(refused) = self.0.try_send((event, regarding, Span::current())) {
            let (event, ..) = refused.into_inner();
            tracing::warn!(reason = event.reason, "drops an Event: too many wait");
        }
    }
}
