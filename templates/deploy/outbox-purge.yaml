# Kubernetes CronJob that purges the outbox and inbox of example-service.
# Set the name of the image, which needs deploy/outbox-purge.sh and what that script runs.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: example-job-outbox-purge
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        spec:
          restartPolicy: Never
          securityContext:
            runAsNonRoot: true
            runAsUser: 33
          containers:
            - name: outbox-purge
              image: example-service:latest
              command: ["sh", "deploy/outbox-purge.sh"]
              # The relay's settings, and those that the script names.
              envFrom:
                - configMapRef:
                    name: example-service-outbox-relay
                - secretRef:
                    name: example-service
              securityContext:
                allowPrivilegeEscalation: false
                capabilities:
                  drop: ["ALL"]
