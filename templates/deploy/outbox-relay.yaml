# Kubernetes Deployment of the outbox relay of example-service.
# The image is the service's own: set its name. Several replicas may run; one is enough for most services.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: example-service-outbox-relay
  labels:
    app.kubernetes.io/name: example-service-outbox-relay
    app.kubernetes.io/component: outbox-relay
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: example-service-outbox-relay
  template:
    metadata:
      labels:
        app.kubernetes.io/name: example-service-outbox-relay
        app.kubernetes.io/component: outbox-relay
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9464"
        prometheus.io/path: /metrics
    spec:
      # SIGTERM lets the batch in flight finish; OUTBOX_STOP_TIMEOUT_MS (10 s) is shorter than this.
      terminationGracePeriodSeconds: 20
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
      containers:
        - name: outbox-relay
          image: example-service:latest
          command: ["node", "dist/outbox/relay/main.js"]
          env:
            - name: NODE_ENV
              value: production
            - name: OUTBOX_MONITORING_PORT
              value: "9464"
          # The addresses of the database (DATABASE_URL, where relay/main.ts reads it) and the broker. After a cut-over, OUTBOX_CUT_OVER_AT too.
          envFrom:
            - configMapRef:
                name: example-service-outbox-relay
            - secretRef:
                name: example-service
          ports:
            - name: monitoring
              containerPort: 9464
          startupProbe:
            httpGet:
              path: /healthz
              port: monitoring
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet:
              path: /healthz
              port: monitoring
            periodSeconds: 10
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /healthz
              port: monitoring
            periodSeconds: 10
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
