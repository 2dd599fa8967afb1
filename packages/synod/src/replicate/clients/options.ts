import { aBoolean, aString, checkOptions, type Rules } from '../../core/index.ts'
import type { Address } from '../../member/index.ts'
import { isLoopback, type AddressOptions } from '../../runtime/member-addresses.ts'
import { checkAddress } from './calling/dial.ts'

/** Where a member serves clients. If the member has `tls`, each client needs a certificate from the same CA. */
export interface ClientsOptions {
  /** The address to listen on, such as `0.0.0.0:8001`. Without `tls` or `insecure`, it must be a loopback address. */
  readonly listen: string
  /**
   * The address at which clients can reach this member, as `host:port`. Default: `listen`, with `0.0.0.0` or `[::]`
   * replaced by this member's host in `members`.
   */
  readonly advertise?: string
  /**
   * Allows an address other than loopback without `tls`. Any process that can reach it can then call the commands and
   * queries. Default: false.
   */
  readonly insecure?: boolean
}

const rules: Rules<ClientsOptions> = { listen: aString, advertise: aString, insecure: aBoolean }
const isWildcard = ({ host }: Address): boolean => host === '0.0.0.0' || host === '::'

/**
 * Checks a member's `clients` option. Returns the address to listen on, and the URL that the member publishes for
 * clients. Throws a `TypeError` that says what to change.
 */
export function checkClients(
  clients: ClientsOptions,
  { node, members, tls, tlsFiles }: AddressOptions,
): { readonly listen: Address; readonly url: string } {
  const adviceForUnknownOptions = { tls: "clients are served with the member's own `tls` option" }
  checkOptions('clients', clients, rules, adviceForUnknownOptions)
  const listen = checkAddress('clients.listen', clients.listen)

  const { insecure = false } = clients
  const usesTls = (tls ?? tlsFiles) !== undefined
  if (usesTls && insecure)
    throw new TypeError(
      'clients.insecure: a member with `tls` requires certificates from its clients: remove the option',
    )
  if (!usesTls && !insecure && !isLoopback(listen.host))
    throw new TypeError(
      `clients.listen: ${clients.listen} is not a loopback address: give the members certificates with \`tls\`, ` +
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

  return { listen, url: `${usesTls ? 'https' : 'http'}://${advertise}` }
}
