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
      # SIGTERM lets the message in flight finish.
      terminationGracePeriodSeconds: 20
      securityContext:
        runAsNonRoot: true
        # www-data of Debian's images. The user has to be able to write to var/.
        runAsUser: 33
      containers:
        - name: outbox-relay
          image: example-service:latest
          command: ["php", "bin/console", "app:outbox:dispatch", "--time-limit=3600"]
          env:
            - name: APP_ENV
              value: prod
            - name: OUTBOX_MONITORING_PORT
              value: "9464"
          # The application's settings for database and broker. After a cut-over, OUTBOX_CUT_OVER_AT too.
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
            # The relay answers between two messages, and a broker that is down may take a while to say so.
            timeoutSeconds: 10
            periodSeconds: 15
            failureThreshold: 8
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: ["ALL"]
