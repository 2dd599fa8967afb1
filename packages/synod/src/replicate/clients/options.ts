import { aBoolean, anyValue, aString, checkOptions, type Rules } from '../../core/index.ts'
import type { Address } from '../../member/index.ts'
import { isLoopback, type AddressOptions } from '../../runtime/member-addresses.ts'
import { deriveKeys, secretsIn, type PresharedKey } from '../../runtime/tls/secrets.ts'
import { checkAddress } from './calling/dial.ts'

/** Where a member serves clients. If the member has `tls`, each client needs a certificate from the same CA. */
export interface ClientsOptions {
  /** The address to listen on, such as `0.0.0.0:8001`. Without TLS or `insecure`, it must be a loopback address. */
  readonly listen: string
  /**
   * The address at which clients can reach this member, as `host:port`. Default: `listen`, with `0.0.0.0` or `[::]`
   * replaced by this member's host in `members`.
   */
  readonly advertise?: string
  /**
   * The secret that clients pass to `connect`, in the same form as the member's `secret`. The member needs both, and
   * they must differ. It does not allow administration. Without it, a member with `secret` serves only the `synod`
   * command.
   */
  readonly secret?: string | readonly string[] | undefined
  /**
   * Allows an address other than loopback without TLS. Any process that can reach it can then call the commands and
   * queries. Default: false.
   */
  readonly insecure?: boolean
}

const rules: Rules<ClientsOptions> = { listen: aString, advertise: aString, secret: anyValue, insecure: aBoolean }
const isWildcard = ({ host }: Address): boolean => host === '0.0.0.0' || host === '::'

/**
 * Checks a member's `clients` option. Returns the address to listen on, the URL that the member publishes for clients,
 * and the keys of the clients' secret. Throws a `TypeError` that says what to change.
 */
export function checkClients(
  clients: ClientsOptions,
  member: AddressOptions & { readonly secret?: unknown },
): { readonly listen: Address; readonly url: string; readonly keys: readonly PresharedKey[] } {
  const { node, members, tls, tlsFiles } = member
  const adviceForUnknownOptions = { tls: "clients are served with the member's own `tls` option" }
  checkOptions('clients', clients, rules, adviceForUnknownOptions)
  const listen = checkAddress('clients.listen', clients.listen)

  const { insecure = false } = clients
  const memberSecrets = secretsIn(member)
  const clientSecrets = clientSecretsIn(clients, memberSecrets)
  if (memberSecrets !== undefined && insecure)
    throw new TypeError(
      'clients.insecure: a member with `secret` requires a secret from its clients: set `clients.secret` instead',
    )

  const usesTls = (memberSecrets ?? tls ?? tlsFiles) !== undefined
  if (usesTls && insecure)
    throw new TypeError(
      'clients.insecure: a member with `tls` requires certificates from its clients: remove the option',
    )
  if (!usesTls && !insecure && !isLoopback(listen.host))
    throw new TypeError(
      `clients.listen: ${clients.listen} is not a loopback address: give the members a \`secret\`, or certificates with \`tls\`, ` +
        'or set `clients.insecure` in a network that you trust',
    )

  // Nobody can dial a wildcard such as 0.0.0.0:8001. Take this member's address for its peers instead, and replace the
  // port: db1:7001 becomes db1:8001.
  const defaultAdvertise = isWildcard(listen) ? members[node]?.replace(/\d+$/, String(listen.port)) : clients.listen
  const { advertise = defaultAdvertise } = clients

  if (isWildcard(checkAddress('clients.advertise', advertise)))
    throw new TypeError(`clients.advertise: clients cannot connect to ${advertise}: name this member's host`)
  if (Object.values(members).includes(advertise ?? ''))
    throw new TypeError(`clients: ${advertise} is an address in \`members\`: clients need a port of their own`)

  return {
    listen,
    url: `${usesTls ? 'https' : 'http'}://${advertise}`,
    keys: clientSecrets === undefined ? [] : deriveKeys(clientSecrets, 'client'),
  }
}

function clientSecretsIn(
  clients: ClientsOptions,
  memberSecrets: readonly string[] | undefined,
): readonly string[] | undefined {
  const secrets = secretsIn(clients, 'clients.secret')
  if (secrets === undefined) return undefined

  if (memberSecrets === undefined)
    throw new TypeError(
      'clients.secret needs `secret`, with which the members and their administrators authenticate: set it too, to a ' +
        'different value. It cannot be combined with certificates or pbft',
    )
  if (secrets.some((secret) => memberSecrets.includes(secret)))
    throw new TypeError(
      'clients.secret must differ from `secret`, or every client could act as a member. Generate another with ' +
        '`openssl rand -hex 32`',
    )
  return secrets
}
