image: node:26-slim
replicas: 2
redisHost: redis

# Variables of the app. A change runs the migration again. With FAIL, the sample's migration fails.
env: {}

# Further fields of the startup task, such as timeout or retry.
migration: {}
