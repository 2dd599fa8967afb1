import type { Logger } from 'synod/internal/core'
import type { ServerTls } from 'synod/internal/grpc'
import { CertificatePoller, type PeerTls } from 'synod/internal/runtime'
import type { ServerConfig } from '../config/server-config.ts'
import { SideJob } from '../base/side-job.ts'
import { clientHosts } from './advertised-hosts.ts'
import { automaticCredentials } from './auto-tls.ts'
import { Credentials } from './credentials.ts'
import { hostCheck } from './name-checks.ts'
import { mustBeReadable } from './parse-files.ts'
import { openPeerCredentials } from './peer-credentials.ts'

/** The certificates of a running member. */
export interface MemberCredentials {
  /** For the client port. Undefined if it does not use TLS. */
  readonly clients: ServerTls | undefined
  /** For the peer port, and for connections to other members. Undefined if they do not use TLS. */
  readonly peers: PeerTls | undefined
  /** Reloads all files, whether or not they have changed. */
  reload(): void
  /** Like `reload`, but in the background. */
  reloadSoon(): void
  /** When the certificates that were read from files expire, in milliseconds since the epoch. */
  expiries(): readonly { readonly flag: string; readonly time: number }[]
  /** Stops checking the files. */
  close(): void
}

/**
 * Reads a member's certificates at startup, and starts polling the files for changes. Throws a `CommandError`.
 * `isRestart` says that the member already has data, in which case an expired certificate is only logged.
 */
export function openCredentials(config: ServerConfig, log: Logger, isRestart: boolean = false): MemberCredentials {
  const { tls } = config
  mustBeReadable([tls.clients, tls.peers])

  // A `Credentials` holds one certificate with its key and CA. Each of them below is undefined if its files are not
  // configured. The client port's certificate must be valid for a TLS server, at the member's advertised hosts.
  const clientPort =
    tls.clients && new Credentials(tls.clients, ['server'], hostCheck(clientHosts(config)), log, isRestart)

  // `outgoing` is an optional separate certificate for connecting to other members. The two flags say what this member
  // requires of another member's certificate:
  //
  // - `needsName`: it must contain that member's name. If false, the member's host is enough.
  // - `acceptsOneUsage`: if it has no name, it may be valid only for TLS servers or only for TLS clients. If false, it
  //   must be valid for both, which sets it apart from an application's certificate.
  const {
    peers: peerPort,
    outgoing,
    needsName,
    acceptsOneUsage,
  } = openPeerCredentials(config, clientPort, log, isRestart)

  // Watch the files. A bug in that background job is logged, and must not stop the member.
  const all = [clientPort, peerPort, outgoing].filter((credentials) => credentials !== undefined)
  const job = new SideJob('the check of the certificates', log)
  const poller = new CertificatePoller(all, log, (error) => job.failed(error))

  // A port has either a self-signed certificate (`automatic`) or one from a file, or neither if it does not use TLS.
  const automatic = automaticCredentials(config)
  const clientsFromFiles = clientPort && {
    ...callbacksOf(clientPort),
    // If a CA (`authority`) is configured, clients must present a certificate too.
    requiresCertificate: clientPort.settings.authority !== undefined,
  }
  const peersFromFiles = peerPort && {
    ...callbacksOf(peerPort),
    // `context` is what this member presents when it connects to another.
    context: (outgoing ?? peerPort).context,
    firstNames: firstNames(config),
    identifiesByHost: !needsName,
    acceptsOneUsage,
  }

  return {
    clients: automatic.clients ?? clientsFromFiles,
    peers: automatic.peers ?? peersFromFiles,
    reload: () => {
      for (const credentials of all) credentials.reload()
    },
    reloadSoon: () => poller.reloadSoon(),
    expiries: () => {
      // The two peer certificates have the same CA file, so its flag appears twice. Keep one entry for each flag.
      const expiries = all.flatMap((credentials) => credentials.expiries())
      return [...new Map(expiries.map((expiry) => [expiry.flag, expiry])).values()]
    },
    close: () => poller.stop(),
  }
}

/**
 * The functions that a TLS server calls: `options` returns the current certificate, `onRenewed` adds a listener for
 * reloads, and `refuses` says why the other side's certificate is not allowed although its CA is trusted.
 */
function callbacksOf({
  options,
  onRenewed,
  refuses,
}: Credentials): Pick<Credentials, 'options' | 'onRenewed' | 'refuses'> {
  return { options, onRenewed, refuses }
}

/**
 * The initial members' names by ID. They are needed to check certificates before the members have published their names
 * to the cluster. Empty for a member that joins an existing cluster.
 */
function firstNames({ state, cluster }: ServerConfig): Readonly<Record<string, string>> {
  return state === 'new' ? Object.fromEntries(cluster.members.map(({ node, name }) => [node, name])) : {}
}
