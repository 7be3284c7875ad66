/** The keys of `holdfast.yaml` that no application here has, by a test that has them. A new key belongs in `applications.ts`. */
export const TESTED_ELSEWHERE: Readonly<Record<string, readonly string[]>> = {
  'machine/sql-proxy.test.ts': ['database.primaryWait', 'services.databaseProxy'],
  'backup/restore.test.ts': ['backup.encrypt'],
  'backup/stores/identity.test.ts': ['backup.ca', 'backup.proxy'],
  'site/machines.test.ts': ['backup.site'],
  'backup/volumes.soak.ts': ['backup.snapshots'],
  'database/without-replicas.soak.ts': ['database.withoutReplicas'],
  'machine/external-replicas.test.ts': ['database.url', 'database.replicas'],
  'machine/mariadb-upgrade.soak.ts': ['database.upgradeTo'],
  'routing/load-balancer.test.ts': ['router.trustedHeaders'],
  'kubernetes/controller.soak.ts': ['paused'],
  'kubernetes/host-routes.soak.ts': ['router.gateway', 'router.tls'],
  'kubernetes/migrations.soak.ts': ['migrations.image'],
  'kubernetes/missing-prerequisites.soak.ts': ['database.existingSecret'],
  'kubernetes/registry.soak.ts': ['imagePullSecrets'],
  'kubernetes/wordpress.soak.ts': ['services.runAsRoot'],
};
