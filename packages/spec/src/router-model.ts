/** The model of `router`. `model.ts` exports it with the rest of the application. */
import type { Acme, RateLimit, Redirect } from '@holdfast/router/options';
import type { Resources } from './service-model.ts';

export interface Ingress {
  /** A host name besides those of the routes and redirects. */
  readonly host?: string;
  /** Unset means the cluster's default ingress class. */
  readonly class?: string;
  /** The Secret with the certificate. */
  readonly tls?: string;
  /** At most one of these names the cert-manager issuer that writes the Secret. */
  readonly issuer?: string;
  readonly clusterIssuer?: string;
  readonly annotations?: Readonly<Record<string, string>>;
}

/** The Gateway that the application's HTTPRoute attaches to. */
export interface Gateway {
  readonly name: string;
  /** Unset means the application's namespace. */
  readonly namespace?: string | undefined;
  /** The name of one listener. Unset means all that allow the route. */
  readonly sectionName?: string | undefined;
  /** A host name besides those of the routes and redirects. */
  readonly host?: string | undefined;
  /** The limit of a whole response, in ms, where 0 is none. */
  readonly timeout?: number | undefined;
}

/** TLS termination at the router. It has `secret`, `acme` or both. */
export interface RouterTls {
  /** The secret with the default `tls.crt` and `tls.key`. */
  readonly secret?: string;
  /** The secrets with further certificates, which are chosen by SNI. */
  readonly extraSecrets?: readonly string[];
  readonly acme?: Acme;
  /** The HTTPS port on a machine. 0 has the same meaning as for the router's HTTP port. */
  readonly port: number;
  readonly nodePort?: number;
  /** Whether HTTP requests are redirected to HTTPS. */
  readonly redirect: boolean;
}

export interface Router {
  /** The listen address on a machine. Port 0 picks a free port, which is then kept. */
  readonly host: string;
  readonly port: number;
  /** The number of router pods on Kubernetes. */
  readonly instances: number;
  readonly service: 'ClusterIP' | 'NodePort' | 'LoadBalancer';
  readonly nodePort?: number;
  /** The annotations of the routers' Service. */
  readonly annotations?: Readonly<Record<string, string>>;
  readonly externalTrafficPolicy?: 'Cluster' | 'Local';
  readonly ipFamilyPolicy?: 'SingleStack' | 'PreferDualStack' | 'RequireDualStack';
  /** How long a load balancer takes to drop a router, and to add one, in ms. */
  readonly grace?: number;
  readonly minReady?: number;
  /** The addresses and networks of the proxies in front. Unset trusts only the file's Ingress or Gateway. */
  readonly trustedProxies?: readonly string[];
  /** The forwarding headers that they set besides X-Forwarded-For and -Proto. */
  readonly trustedHeaders?: readonly string[];
  /** Whether each request gets an id and a line in the router's log. */
  readonly accessLog?: true;
  /** The size of the URL and headers that always passes, in bytes. Unset is 32 KiB. */
  readonly maxHeaderSize?: number;
  /** Set if a GET or HEAD that got no response is not sent again. */
  readonly retryReads?: false;
  readonly redirects?: readonly Redirect[];
  readonly rateLimits?: readonly RateLimit[];
  readonly tls?: RouterTls;
  readonly ingress?: Ingress;
  readonly gateway?: Gateway;
  readonly resources?: Resources;
}
