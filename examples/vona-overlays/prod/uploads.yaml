# All pods store uploads here. Needs a storage class that several machines can mount at the same time.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: shop-uploads
spec:
  accessModes: [ReadWriteMany]
  resources: {requests: {storage: 20Gi}}
