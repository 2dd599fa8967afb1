import { isInstance, Malformed, type NodeId } from '../../core/index.ts'

/**
 * A member's metadata in the membership. Addresses are stored nowhere else, because two copies could drift apart
 * (etcd#19557). Protocols carry it as an opaque JSON string:
 *
 * `{"v":1,"name":"m1","peerUrls":["http://10.0.0.1:2380"],"clientUrls":["http://10.0.0.1:2379"],"disk":"5f…"}`
 *
 * `v` is the format version, and other versions are rejected. Unknown fields are preserved. They follow the known
 * fields in alphabetical order, so that equal contacts are equal strings.
 */
export interface Contact {
  /** A human-readable name. It is empty until the member has published it. */
  readonly name: string
  /** The URLs at which peers reach the member. The first one that responds is used. */
  readonly peerUrls: readonly string[]
  /** The URLs at which clients reach the member. The list is empty until the member has published it. */
  readonly clientUrls: readonly string[]
  /**
   * The member's disk ID, once the member has published it. A process with the same member ID and a different disk is
   * refused.
   */
  readonly disk: string | undefined
  /**
   * Formats that this member supports and earlier releases do not. A format is used only once all members support it.
   */
  readonly features?: readonly string[]
}

const version = 1

/** Maximum length in UTF-16 code units. A contact is stored in every snapshot and sent in every handshake. */
export const contactLengthMax = 4096

type Fields = Record<string, unknown>

/** Parses a contact. An undefined or empty text gives an empty contact. Throws `Malformed`. */
export function readContact(text: string | undefined): Required<Contact> {
  const fields = parse(text)
  return {
    name: textIn(fields, 'name') ?? '',
    peerUrls: textsIn(fields, 'peerUrls'),
    clientUrls: textsIn(fields, 'clientUrls'),
    disk: textIn(fields, 'disk'),
    features: textsIn(fields, 'features'),
  }
}

/** Whether `readContact` can read the text. */
export function isContact(text: string): boolean {
  try {
    parse(text)
    return true
  } catch (error) {
    if (error instanceof Malformed) return false
    throw error
  }
}

/** Encodes a contact, omitting the fields that are not given. */
export function writeContact(contact: Partial<Contact>): string {
  return format({ ...contact })
}

/** Replaces the fields that `patch` has, and keeps all others. Throws `Malformed`. */
export function mergeContact(known: string | undefined, patch: string): string {
  const merged = format({ ...parse(known), ...parse(patch) })
  // The result may be too long, although both parts are valid.
  parse(merged)
  return merged
}

/** An address of a listening socket. */
export interface Address {
  /** A host name or an IP address. An IPv6 address has no brackets. */
  readonly host: string
  readonly port: number
  /** True for an `https://` URL, whose connections use TLS. */
  readonly secure: boolean
}

/** The groups are the scheme, an IPv6 address with an optional zone, any other host, and the port. */
const urlPattern = /^(https?):\/\/(?:\[([\d.:A-Fa-f]+(?:%[\w.-]+)?)\]|([\w.-]+)):(\d{1,5})$/

/** Parses `http://host:port` or `https://host:port`. Returns undefined for any other text. */
export function addressIn(url: string): Address | undefined {
  const match = urlPattern.exec(url)
  if (match === null) return undefined

  const [, scheme, ipv6Host, otherHost, portDigits] = match
  const host = ipv6Host ?? otherHost
  const port = Number(portDigits)
  if (host === undefined || port > 65_535 || !isHost(host)) return undefined
  return { host, port, secure: scheme === 'https' }
}

/** A host that ends with a number must be a valid IPv4 address, since no host name ends with one. */
function isHost(host: string): boolean {
  const isIpv6 = host.includes(':')
  if (isIpv6) return true

  const labels = host.replace(/\.$/, '').split('.')
  const endsWithNumber = /^\d+$/.test(labels.at(-1) ?? '')
  if (!endsWithNumber) return labels.every((label) => label !== '')
  return labels.length === 4 && labels.every((label) => /^\d{1,3}$/.test(label) && Number(label) <= 255)
}

/** Returns the disk ID that the membership records for this member. */
export function diskIn(contacts: Readonly<Record<NodeId, string>>, id: NodeId): string | undefined {
  return Object.hasOwn(contacts, id) ? readContact(contacts[id]).disk : undefined
}

/** Returns all fields except the version, including unknown ones. Throws `Malformed`. */
function parse(text: string | undefined): Fields {
  if (text === undefined || text === '') return {}
  if (text.length > contactLengthMax) {
    throw new Malformed(`member metadata has ${text.length} characters, but the limit is ${contactLengthMax}`)
  }

  const { v, ...fields } = objectIn(text)
  // Not `String(v)`, which throws if the JSON has a field named `toString`.
  if (v !== version)
    throw new Malformed(
      `member metadata has version ${JSON.stringify(v)}, but this release supports version ${version}`,
    )

  // These calls only check the types of the known fields.
  textIn(fields, 'name')
  textsIn(fields, 'peerUrls')
  textsIn(fields, 'clientUrls')
  textIn(fields, 'disk')
  textsIn(fields, 'features')
  return fields
}

function objectIn(text: string): Fields {
  try {
    const value: unknown = JSON.parse(text)
    if (isFields(value)) return value
  } catch (error) {
    if (!isInstance(error, SyntaxError)) throw error
  }
  throw new Malformed('member metadata must be a JSON object')
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function format({ name, peerUrls, clientUrls, disk, ...others }: Fields): string {
  const rest = Object.entries(others).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return JSON.stringify({ v: version, name, peerUrls, clientUrls, disk, ...Object.fromEntries(rest) })
}

function textIn(fields: Fields, name: string): string | undefined {
  const value = fields[name]
  if (value === undefined || typeof value === 'string') return value
  throw new Malformed(`${name} in member metadata must be a string`)
}

function textsIn(fields: Fields, name: string): string[] {
  const value = fields[name] ?? []
  if (Array.isArray(value) && value.every((item) => typeof item === 'string')) return value
  throw new Malformed(`${name} in member metadata must be a list of strings`)
}
