apiVersion: v2
name: shop
description: A sample app with a migration and a schedule, and neither a hook nor a CronJob
version: 1.0.0
