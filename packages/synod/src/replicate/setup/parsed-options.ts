import type { Logger } from '../../core/index.ts'
import type { PeerSecurity, SigningKeys } from '../../runtime/index.ts'
import { guardedLogger } from '../../runtime/guarded-logger.ts'
import type { Addresses } from '../../runtime/member-addresses.ts'
import { certificatesIn } from '../../runtime/member-tls.ts'
import { OwnCredentials } from '../../runtime/tls/own-credentials.ts'
import { peerTls } from '../../runtime/tls/peer-tls.ts'
import { checkClients } from '../clients/options.ts'
import { checkOptions } from './check-options.ts'
import { hasConsent } from './consent.ts'
import { checkDataPath } from './data-path.ts'
import { peerKeys } from './member-secret.ts'
import type { ReplicateOptions } from '../options.ts'
import { readJoin } from './join-option.ts'
import { readKeys } from './signing.ts'
import { standardErrorLogger } from '../../runtime/index.ts'

// The first step of `replicate`: turning the user's options into addresses, keys and certificates.

/** The options, with their addresses, keys and certificates parsed. */
export interface ParsedOptions extends Addresses {
  /** Where the member listens for clients, and the URL that it publishes. Undefined if it serves none. */
  readonly clients: ReturnType<typeof checkClients> | undefined
  readonly join: boolean | 'auto'
  /** Whether the member may begin a new, empty history. */
  readonly hasConsent: boolean
  readonly log: Logger
  /** The keys with which PBFT members sign and verify their messages. Undefined with any other engine. */
  readonly keys: SigningKeys | undefined
  /** This member's TLS certificate, private key and CA. Undefined without certificates. */
  readonly credentials: OwnCredentials | undefined
  /** The settings for connections to peers, which are derived from `secret` or `credentials`. */
  readonly tls: PeerSecurity | undefined
}

/** Validates and parses the options. Throws a `TypeError` that says what to change. */
export function parseOptions<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
  hasProtectedUrl = false,
): ParsedOptions {
  const addresses = checkOptions(options)
  checkDataPath(options.data)

  // An empty member with an archive must know whether its peers have a cluster, or it would try to restore one.
  const join = readJoin(options.join ?? (options.archive === undefined ? false : 'auto'))
  const log = guardedLogger(options.log ?? standardErrorLogger)
  const certificates = certificatesIn(options)
  const credentials = certificates === undefined ? undefined : new OwnCredentials(certificates, log, options.node)

  return {
    ...addresses,
    clients: options.clients === undefined ? undefined : checkClients(options.clients, options),
    join,
    hasConsent: hasConsent(options, addresses, hasProtectedUrl),
    log,
    keys: options.signing === undefined ? undefined : readKeys(options.signing, options.node),
    credentials,
    tls: peerKeys(options) ?? (credentials && peerTls(credentials, Object.keys(options.members))),
  }
}
