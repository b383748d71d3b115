apiVersion: v2
name: etcd-rs
description: An etcd cluster that forms, grows, shrinks and replaces its members by itself
type: application
version: 0.1.0
