/**
 * The CEL rules of an App's spec: the cross-field validation that the API server can do on admission, and the extra
 * requirements of a cluster. The controller validates the rest and reports it in the App's conditions.
 */
import { MAX_COMBINED_NAME_LENGTH } from '@holdfast/spec/parse';
import { COMPONENT_NAMES, RESERVED_VARIABLES } from '@holdfast/spec/schema';
import type { Rule, RulesByPath } from './structural-schema.ts';

/** Objects are named after the application, so this keeps two Apps in one namespace from claiming the same objects. */
export const NAME_RULE: Rule = {
  rule: 'self.metadata.name == self.spec.name',
  message: 'metadata.name must be the name of the application, spec.name',
};

const ON_A_CLUSTER: Rule = {
  rule: '!has(self.from) && !has(self.file)',
  message: 'from and file are for a machine; on a cluster write { secret: NAME, key: KEY }',
};

const NOT_UPLOADED: Rule = {
  rule: '!has(self.file)',
  message: 'only holdfast deploy can upload a file; otherwise put it into a Secret or a ConfigMap',
};

/** The rules, by path in the spec. */
export const SPEC_RULES: RulesByPath = {
  '': [
    {
      rule: `self.services.all(service, size(self.name) + size(service) <= ${MAX_COMBINED_NAME_LENGTH})`,
      message: `the name of the application and that of a service have at most ${MAX_COMBINED_NAME_LENGTH} characters together`,
    },
    {
      rule: `has(self.routes) || self.services.filter(name, ${isRouted('self.services[name]')}).size() <= 1`,
      message: 'routes: missing; with several services say which gets which path',
    },
    {
      rule: `!has(self.routes) || self.routes.all(path, self.routes[path] in self.services && ${isRouted('self.services[self.routes[path]]')})`,
      message: 'routes: each path must lead to one of the services that listen',
    },
    {
      rule: '!has(self.migrations) || has(self.database)',
      message: 'migrations: there is no database to migrate',
    },
    {
      rule: '!has(self.ledger) || has(self.database)',
      message: 'ledger: there is no database to store it in',
    },
    {
      rule: "!has(self.ledger) || !('ledger' in self.services)",
      message: 'a service cannot be called ledger when the application has a ledger',
    },
    {
      rule: "!has(self.backup) || has(self.database) && self.database.topology != 'external'",
      message: 'backup: there is no database that Holdfast manages',
    },
    {
      rule: "!has(self.backup) || !('backup' in self.services)",
      message: 'a service cannot be called backup when the application has backups',
    },
  ],
  services: [
    {
      rule: `self.all(name, !(name in ${celList(COMPONENT_NAMES)}))`,
      message: `a service cannot be called ${COMPONENT_NAMES.join(', ')}, which are components of every application`,
    },
  ],
  'services.*': [
    {
      rule: '!has(self.stateful) || !has(self.instances) || !has(self.instances.cpu) && !has(self.instances.memory)',
      message: 'instances: cpu and memory are for stateless services only',
    },
    {
      rule: `${isRouted('self')} || !has(self.stateful)`,
      message: 'stateful: a service with port: none or protocol: tcp gets no HTTP requests',
    },
    {
      rule: '!has(self.port) || type(self.port) == int || !has(self.health) || has(self.health.command)',
      message: 'health: a service with port: none can only be checked by a command',
    },
    {
      rule: "!has(self.port) || (type(self.port) == int ? self.port >= 1 && self.port <= 65535 : self.port == 'none')",
      message: 'port: a number from 1 to 65535, or none',
    },
    {
      rule: '!has(self.stopSignal) || !has(self.stateful)',
      message:
        'stopSignal: a stateful service needs its preStop hook for draining; set STOPSIGNAL in its image',
    },
  ],
  'services.*.stateful': [
    {
      rule: "!has(self.handoff) || !self.handoff || !has(self.table) || self.table == 'steady'",
      message: 'table: with handoff it is steady, as a few slots move at a time',
    },
  ],
  'services.*.env': [
    {
      rule: `self.all(name, !(name in ${celList(RESERVED_VARIABLES)}))`,
      message: `${RESERVED_VARIABLES.join(', ')} are set by Holdfast itself`,
    },
  ],
  'services.*.env.*': [ON_A_CLUSTER],
  'services.*.envFrom.*': [NOT_UPLOADED],
  'services.*.files.*': [NOT_UPLOADED],
  'services.*.instances': [
    {
      rule: '!has(self.max) || self.max >= (has(self.min) ? self.min : 2)',
      message: 'max is less than min, which is 2 by default',
    },
  ],
  router: [
    {
      rule: "!has(self.nodePort) || has(self.service) && self.service != 'ClusterIP'",
      message: 'nodePort: a ClusterIP has no port on the nodes; say service: NodePort',
    },
    {
      rule: "!has(self.externalTrafficPolicy) || has(self.service) && self.service != 'ClusterIP'",
      message: 'externalTrafficPolicy: a ClusterIP has no port on the nodes; say service: NodePort',
    },
    {
      rule: "!has(self.tls) || !has(self.tls.nodePort) || has(self.service) && self.service != 'ClusterIP'",
      message: 'tls.nodePort: a ClusterIP has no port on the nodes; say service: NodePort',
    },
  ],
  'router.tls': [
    {
      rule: 'has(self.secret) || has(self.acme) && !has(self.extraSecrets)',
      message: 'secret: missing; it names the Secret with the default certificate',
    },
  ],
  database: [
    {
      rule: "(self.topology == 'external') == has(self.url)",
      message: 'url: topology external needs it, and no other has it',
    },
    {
      rule:
        "self.topology != 'external' || !(has(self.name) || has(self.memory) || has(self.storage) || " +
        'has(self.storageClass) || has(self.existingSecret) || has(self.resources) || has(self.image))',
      message: 'with topology external the server is your own: only url and replicas are allowed',
    },
    {
      rule: "self.topology in ['replication', 'galera'] || !has(self.instances)",
      message: 'instances: only topology replication and galera have several servers',
    },
    {
      rule: "self.topology in ['replication', 'galera'] || !has(self.failoverTimeout)",
      message: 'failoverTimeout: only topology replication and galera have it',
    },
    {
      rule: "self.topology in ['replication', 'galera'] || !has(self.verify)",
      message: 'verify: only topology replication and galera have servers to compare',
    },
    {
      rule: "self.topology in ['replication', 'galera'] || !has(self.staleReads)",
      message: 'staleReads: only topology replication and galera have replicas',
    },
    {
      rule: "self.topology == 'replication' || !has(self.withoutReplicas)",
      message: 'withoutReplicas: only topology replication has it',
    },
    {
      rule: "self.topology == 'galera' || !has(self.writers)",
      message: 'writers: only topology galera has it',
    },
    {
      rule: "self.topology != 'galera' || !has(self.instances) || self.instances % 2 == 1",
      message: 'instances: topology galera has an odd number of servers, 3, 5, 7 or 9',
    },
    {
      rule: "self.topology == 'external' || !has(self.replicas)",
      message: 'replicas: only topology external has it',
    },
  ],
  'database.url': [ON_A_CLUSTER],
  'database.replicas': [ON_A_CLUSTER],
};

function isRouted(service: string): string {
  return `(!has(${service}.port) || type(${service}.port) == int) && (!has(${service}.protocol) || ${service}.protocol != 'tcp')`;
}

function celList(names: readonly string[]): string {
  return `[${names.map((name) => `'${name}'`).join(', ')}]`;
}
