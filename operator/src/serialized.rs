//! Keeps a value as JSON, in one small allocation in place of hundreds.

use std::marker::PhantomData;

use serde::{Serialize, de::DeserializeOwned};

use crate::logging;

/// A value as JSON.
pub struct Serialized<T>(Box<[u8]>, PhantomData<fn() -> T>);

impl<T> PartialEq for Serialized<T> {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

impl<T: Serialize + DeserializeOwned> Serialized<T> {
    pub fn new(value: &T) -> Self {
        // Objects of Kubernetes can always be written as JSON.
        let json = serde_json::to_vec(value).unwrap_or_else(|error| {
            Self::log_loss(&logging::json_error(&error));
            Vec::new()
        });
        // A copy has the exact size. Shrinking the buffer would leave a gap after it.
        Self(json.as_slice().into(), PhantomData)
    }

    pub fn get(&self) -> Option<T> {
        serde_json::from_slice(&self.0)
            .inspect_err(|error| Self::log_loss(&logging::json_error(error)))
            .ok()
    }

    fn log_loss(error: &str) {
        let kind = std::any::type_name::<T>();
        if logging::is_new((kind, error)) {
            tracing::warn!(kind, error, "a cached object is lost");
        }
    }
}
