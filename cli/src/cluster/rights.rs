//! Queries the API server for a right of the user, so that a view can name what is missing.

use k8s_openapi::api::authorization::v1::{
    ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec,
};
use kube::Api;
use kube::api::PostParams;

use super::{Cluster, failure};
use crate::exit_code::Failure;

impl Cluster {
    /// Returns whether the user may make requests, which edit the resource.
    pub async fn may_act(&self) -> Result<bool, Failure> {
        self.may(ResourceAttributes {
            group: Some(cabloy_model::names::GROUP.to_owned()),
            resource: Some("cabloyclusters".to_owned()),
            verb: Some("patch".to_owned()),
            ..ResourceAttributes::default()
        })
        .await
    }

    /// Returns whether the user may run a command in this pod.
    pub(super) async fn may_exec(&self, pod: &str) -> Result<bool, Failure> {
        self.may(ResourceAttributes {
            resource: Some("pods".to_owned()),
            subresource: Some("exec".to_owned()),
            name: Some(pod.to_owned()),
            verb: Some("create".to_owned()),
            ..ResourceAttributes::default()
        })
        .await
    }

    async fn may(&self, right: ResourceAttributes) -> Result<bool, Failure> {
        let review = SelfSubjectAccessReview {
            spec: SelfSubjectAccessReviewSpec {
                resource_attributes: Some(ResourceAttributes {
                    namespace: Some(self.namespace.clone()),
                    ..right
                }),
                ..SelfSubjectAccessReviewSpec::default()
            },
            ..SelfSubjectAccessReview::default()
        };
        let reviews = Api::<SelfSubjectAccessReview>::all(self.client.clone());
        let review = reviews.create(&PostParams::default(), &review).await;
        Ok(review
            .map_err(failure)?
            .status
            .is_some_and(|status| status.allowed))
    }
}
