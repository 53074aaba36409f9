# An address for each store, at which another site reaches it; see docs/operate/containers.md. Clients connect to the
# store that leads a region, so one load balancer for all stores would not do. Add a service for each further store.
apiVersion: v1
kind: List
items:
  - apiVersion: v1
    kind: Service
    metadata:
      name: kvstore-0
      # Add your provider's annotation for an internal load balancer.
      annotations: &annotations {}
    spec:
      selector: { statefulset.kubernetes.io/pod-name: kvstore-0 }
      <<: &service
        type: LoadBalancer
        # The networks of both sites, with those of their pods.
        loadBalancerSourceRanges: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
        # A store also serves while it catches up or waits to stop.
        publishNotReadyAddresses: true
        ports: [{ name: client, port: 7400 }]
  - apiVersion: v1
    kind: Service
    metadata: { name: kvstore-1, annotations: *annotations }
    spec:
      selector: { statefulset.kubernetes.io/pod-name: kvstore-1 }
      <<: *service
  - apiVersion: v1
    kind: Service
    metadata: { name: kvstore-2, annotations: *annotations }
    spec:
      selector: { statefulset.kubernetes.io/pod-name: kvstore-2 }
      <<: *service
