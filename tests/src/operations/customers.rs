//! Sign-ins and a job that must survive an adoption and a removal. Pod `customers` remembers them, and asks the app.

use serde_json::{Value, json};

use super::RealApp;

/// Command that signs the earlier customers out, signs a new one in, and adds a job of tomorrow.
pub const VISIT: &str = "kubectl exec pod/customers -- node /code/customers.js visit";

/// Command that fails unless the app still has the sign-ins, the sign-outs and the job of the last visit.
pub const CHECK: &str = "kubectl exec pod/customers -- node /code/customers.js check";

/// Commands that wait until the app has only its newest pod. An older one could still answer from the right server.
pub const AWAIT_NEW_POD: &str = r#"kubectl rollout status deployment/shop-web
until [ "$(kubectl get pods --selector=app=shop-web --output=name | wc -l)" -eq 1 ]; do sleep 1; done"#;

/// Returns the pod and its code.
pub fn manifest(app: RealApp) -> Value {
    let files = json!({
        "customers.js": include_str!("../../apps/fixtures/probes/customers.js"),
        "app.js": include_str!("../../apps/fixtures/probes/app.js"),
    });
    let pod = json!({
        "terminationGracePeriodSeconds": 1,
        "containers": [{
            "name": "customers", "image": "shop:1", "command": ["node", "-e", "setInterval(() => {}, 60000)"],
            "env": [{"name": "FRAMEWORK", "value": app.framework()}],
            "resources": {"requests": {"memory": "32Mi"}, "limits": {"memory": "256Mi"}},
            "volumeMounts": [{"name": "code", "mountPath": "/code"}],
        }],
        "volumes": [{"name": "code", "configMap": {"name": "customers"}}],
    });
    let metadata = json!({"name": "customers"});
    json!({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": files},
        {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": pod},
    ]})
}
