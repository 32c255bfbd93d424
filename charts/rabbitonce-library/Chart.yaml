apiVersion: v2
name: rabbitonce-library
description: Templates that put rabbitonce beside the service in your own chart
type: library
version: 0.14.0
appVersion: 0.14.0
kubeVersion: ">=1.25.0-0"
