# The sample as three pods. It needs the secret shop-tls, with a certificate for *.shop.default.svc.
apiVersion: v1
kind: Service
metadata: { name: shop }
spec:
  clusterIP: None
  # No instance becomes ready before it reaches the others.
  publishNotReadyAddresses: true
  selector: { app: shop }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: shop }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: shop }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: shop }
spec:
  replicas: 3
  serviceName: shop
  # Otherwise the second pod would wait for the first, which is ready only with a quorum.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: { app: shop }
  template:
    metadata:
      labels: { app: shop }
    spec:
      # Above Stop:QuorumWaitMs.
      terminationGracePeriodSeconds: 3660
      securityContext: { fsGroup: 1654 }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: { app: shop }
      containers:
        - name: shop
          image: shop:1
          env:
            - { name: KvStore__Self, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: KvStore__Members, value: "shop-0.shop.default.svc,shop-1.shop.default.svc,shop-2.shop.default.svc" }
            - { name: KvStore__Data, value: /var/lib/shop/kv }
            # A rollout deletes the next pod even while another is not ready. Its store then serves until it can stop.
            - { name: KvStore__Stop__QuorumWaitMs, value: 60min }
            - { name: KvStore__Tls__Ca, value: /etc/shop/tls/ca.crt }
            - { name: KvStore__Tls__Certificate, value: /etc/shop/tls/tls.crt }
            - { name: KvStore__Tls__Key, value: /etc/shop/tls/tls.key }
          readinessProbe:
            httpGet: { path: /ready, port: 8080 }
            timeoutSeconds: 6
          livenessProbe:
            httpGet: { path: /live, port: 8080 }
            initialDelaySeconds: 60
            # Otherwise a hung instance would get the pod's hour.
            terminationGracePeriodSeconds: 30
          resources:
            # The store takes up to 512 MiB of it.
            limits: { memory: 1Gi }
          volumeMounts:
            - { name: data, mountPath: /var/lib/shop }
            - { name: tls, mountPath: /etc/shop/tls, readOnly: true }
      volumes:
        - { name: tls, secret: { secretName: shop-tls } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
