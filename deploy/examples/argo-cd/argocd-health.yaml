# A patch of the ConfigMap argocd-cm, with which a parent waits for its Applications. See docs/integrations.md.
data:
  resource.customizations.health.argoproj.io_Application: |
    local status = obj.status or {}
    if status.health == nil or status.sync == nil or status.sync.status ~= "Synced" then
      return {status = "Progressing", message = "waiting for the Application to be synced"}
    end
    return {status = status.health.status, message = status.health.message}
