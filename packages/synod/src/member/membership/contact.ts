import { isInstance, Malformed, type NodeId } from '../../core/index.ts'

/**
 * A member's metadata, which is kept in the membership. It is the only place where a member's addresses are stored,
 * because two copies could drift apart (etcd#19557). The protocols carry it as a JSON string without looking inside:
 *
 * `{"v":1,"name":"m1","peerUrls":["http://10.0.0.1:2380"],"clientUrls":["http://10.0.0.1:2379"],"disk":"5f…"}`
 *
 * `v` is the format version, and other versions are rejected. Fields that this release does not know are preserved.
 * The fields are always written in the same order, so that equal contacts are equal strings.
 */
export interface Contact {
  /** A human-readable name. It is empty until the member has published it. */
  readonly name: string
  /** The URLs at which peers reach the member. The first one that responds is used. */
  readonly peerUrls: readonly string[]
  /** The URLs at which clients reach the member. The list is empty until the member has published it. */
  readonly clientUrls: readonly string[]
  /**
   * The random ID that the member's data directory got when it was created, once the member has published it. A process
   * that has the member's ID but another disk ID is refused, because it has lost what the member had stored.
   */
  readonly disk: string | undefined
  /** The features that this member supports and earlier releases do not. One is used once all members list it. */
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
    name: stringField(fields, 'name') ?? '',
    peerUrls: stringListField(fields, 'peerUrls'),
    clientUrls: stringListField(fields, 'clientUrls'),
    disk: stringField(fields, 'disk'),
    features: stringListField(fields, 'features'),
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
  // Two valid parts can add up to a contact that is too long. Parsing the result throws in that case.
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

/**
 * Whether a host that has matched `urlPattern` is valid. Its labels, the parts between the dots, must not be empty. No
 * host name ends with a numeric label, so a host that does must be an IPv4 address.
 */
function isHost(host: string): boolean {
  const isIpv6 = host.includes(':')
  if (isIpv6) return true

  // A fully qualified name may end with a dot.
  const labels = host.replace(/\.$/, '').split('.')
  const endsWithNumber = /^\d+$/.test(labels.at(-1) ?? '')
  if (!endsWithNumber) return labels.every((label) => label !== '')
  return labels.length === 4 && labels.every((label) => /^\d{1,3}$/.test(label) && Number(label) <= 255)
}

/** Returns the disk ID that the membership records for this member. */
export function diskIn(contacts: Readonly<Record<NodeId, string>>, id: NodeId): string | undefined {
  return Object.hasOwn(contacts, id) ? readContact(contacts[id]).disk : undefined
}

/** A member's metadata has the names of at most this many restores. */
const restoresMax = 8

/** Returns the names of the restores from which the member has recovered, oldest first. Throws `Malformed`. */
export function restoresIn(text: string | undefined): string[] {
  return extensionIn(text, 'restores')
}

/** Adds a field to `patch`, so that merging it into `known` records the name of a restore. Throws `Malformed`. */
export function withRestore(patch: string, known: string | undefined, name: string): string {
  const earlier = restoresIn(known)
  const restores = earlier.includes(name) ? earlier : [...earlier, name].slice(-restoresMax)
  return withExtension(patch, 'restores', restores)
}

/**
 * Returns a list of texts that a contact has besides its basic fields. Earlier releases accept any value
 * in such a field, so one of the wrong type is ignored here too. Throws `Malformed`.
 */
export function extensionIn(text: string | undefined, field: string): string[] {
  const value = parse(text)[field]
  return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : []
}

/** Sets such a list. Throws `Malformed`. */
export function withExtension(text: string, field: string, items: readonly string[]): string {
  return format({ ...parse(text), [field]: items })
}

/** Returns all fields except the version, including unknown ones. Throws `Malformed`. */
function parse(text: string | undefined): Fields {
  if (text === undefined || text === '') return {}
  if (text.length > contactLengthMax) {
    throw new Malformed(`member metadata has ${text.length} characters, but the limit is ${contactLengthMax}`)
  }

  const { v, ...fields } = parseObject(text)
  // `v` may be any JSON value. `String(v)` would throw for an object like {"toString":1}, and `JSON.stringify` does
  // not.
  if (v !== version)
    throw new Malformed(
      `member metadata has version ${JSON.stringify(v)}, but this release supports version ${version}`,
    )

  // Each of these calls throws if the field has the wrong type. Their results are not needed.
  stringField(fields, 'name')
  stringListField(fields, 'peerUrls')
  stringListField(fields, 'clientUrls')
  stringField(fields, 'disk')
  stringListField(fields, 'features')
  return fields
}

function parseObject(text: string): Fields {
  try {
    const value: unknown = JSON.parse(text)
    if (isObject(value)) return value
  } catch (error) {
    if (!isInstance(error, SyntaxError)) throw error
  }
  throw new Malformed('member metadata must be a JSON object')
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Writes the version and the four original fields first, and then all other fields in alphabetical order. */
function format({ name, peerUrls, clientUrls, disk, ...others }: Fields): string {
  const rest = Object.entries(others).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return JSON.stringify({ v: version, name, peerUrls, clientUrls, disk, ...Object.fromEntries(rest) })
}

function stringField(fields: Fields, name: string): string | undefined {
  const value = fields[name]
  if (value === undefined || typeof value === 'string') return value
  throw new Malformed(`${name} in member metadata must be a string`)
}

function stringListField(fields: Fields, name: string): string[] {
  const value = fields[name] ?? []
  if (Array.isArray(value) && value.every((item) => typeof item === 'string')) return value
  throw new Malformed(`${name} in member metadata must be a list of strings`)
}
