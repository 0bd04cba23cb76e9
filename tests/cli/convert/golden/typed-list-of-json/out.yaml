{
    "apiVersion": "v1",
    "kind": "List",
    "metadata": {},
    "items": [
        {
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "metadata": {
                "name": "basket"
            },
            "spec": {
                "replicas": 0,
                "selector": {
                    "matchLabels": {
                        "habitat-name": "basket"
                    }
                },
                "template": {
                    "metadata": {
                        "labels": {
                            "habitat-name": "basket"
                        },
                        "annotations": {
                            "habitat.sh/service": "basket",
                            "habitat.sh/topology": "standalone",
                            "habitat.sh/ring": "default"
                        }
                    },
                    "spec": {
                        "containers": [
                            {
                                "name": "habitat-service",
                                "image": "acme/basket:1"
                            }
                        ]
                    }
                }
            }
        },
        {
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": {
                "name": "store-headless"
            },
            "spec": {
                "clusterIP": "None",
                "selector": {
                    "habitat-name": "store"
                }
            }
        },
        {
            "apiVersion": "apps/v1",
            "kind": "StatefulSet",
            "metadata": {
                "name": "store"
            },
            "spec": {
                "serviceName": "store-headless",
                "podManagementPolicy": "Parallel",
                "replicas": 1,
                "selector": {
                    "matchLabels": {
                        "habitat-name": "store"
                    }
                },
                "template": {
                    "metadata": {
                        "labels": {
                            "habitat-name": "store"
                        },
                        "annotations": {
                            "habitat.sh/service": "redis",
                            "habitat.sh/topology": "standalone",
                            "habitat.sh/ring": "default",
                            "habitat.sh/data-volume": "persistent"
                        }
                    },
                    "spec": {
                        "containers": [
                            {
                                "name": "habitat-service",
                                "image": "acme/redis:4"
                            }
                        ]
                    }
                },
                "volumeClaimTemplates": [
                    {
                        "apiVersion": "v1",
                        "kind": "PersistentVolumeClaim",
                        "metadata": {
                            "name": "persistent",
                            "labels": {
                                "habitat-name": "store"
                            }
                        },
                        "spec": {
                            "accessModes": [
                                "ReadWriteOnce"
                            ],
                            "storageClassName": "fast",
                            "resources": {
                                "requests": {
                                    "storage": "1Gi"
                                }
                            }
                        }
                    }
                ]
            }
        }
    ]
}
