import { anyValue, checkOptions, isNodeId, readSwitch, type NodeId } from '../core/index.ts'
import { addressIn, writeContact, type Address } from '../member/index.ts'
import { signerFeature, type Role } from '../participant/index.ts'
import { checkAddresses, isLoopback, type AddressOptions } from './member-addresses.ts'

/** The options of `runParticipant` that say who takes part. */
interface GroupOptions extends AddressOptions {
  readonly join?: Join
  readonly joinersMax?: number
}

interface Join {
  readonly address: string
  readonly signs?: boolean
}

/**
 * A participant's place in its group, which `runParticipant` derives from its options. A participant is one node of a
 * protocol such as a blockchain.
 *
 * The founding members are the nodes in the option `members`. Any other node is a joiner. A joiner has the role
 * 'signer' if it may sign the blockchain's blocks and votes, and otherwise the role 'observer'.
 *
 * A contact is the text in which a node publishes its name and address.
 */
export interface Group {
  /** The names of the founding members, sorted. */
  readonly members: readonly NodeId[]
  /** The contacts of the founding members. */
  readonly contacts: Readonly<Record<NodeId, string>>
  readonly role: Role
  readonly ownContact: string
  readonly listen: Address
  /** How many joiners this participant serves. It is 0 for a joiner, which talks to the members only. */
  readonly joinersMax: number
}

const defaultJoinersMax = 16
/**
 * The largest value allowed for the option `joinersMax`. There is a limit because each joiner costs a member six
 * connections (three channels in each direction). A member also keeps a record of each signer on disk.
 */
const largestJoinersMax = 1000
/** The longest name that the transport's handshake can carry. */
const nameBytesMax = 64

/** Checks the options. Throws a `TypeError` that says what to change. */
export function groupOf(options: GroupOptions): Group {
  const { node, join, joinersMax = defaultJoinersMax } = options
  const members = Object.keys(options.members).toSorted()
  const invalidName = members.find((name) => !isNodeId(name))
  if (invalidName !== undefined)
    throw new TypeError(`members: ${JSON.stringify(invalidName)} is not a valid participant name`)
  if (!Number.isInteger(joinersMax) || joinersMax < 0 || joinersMax > largestJoinersMax)
    throw new TypeError(`joinersMax: expected an integer from 0 to ${largestJoinersMax}, found ${joinersMax}`)

  if (join !== undefined) {
    checkJoiner(options, join)
  } else if (!members.includes(node)) {
    throw new TypeError(
      `node: ${node} is not one of the members (${members.join(', ')}). To join a running blockchain, set \`join\``,
    )
  }

  // A joiner's own address must follow the same rules as the members' addresses, so it is checked with them.
  const allAddresses = join === undefined ? options.members : { ...options.members, [node]: join.address }
  const { urls, listen } = checkAddresses({ ...options, members: allAddresses })
  const contactOf = (name: NodeId): string => writeContact({ name, peerUrls: [urls[name] ?? ''] })
  const contacts = Object.fromEntries(members.map((name) => [name, contactOf(name)]))
  const common = { members, contacts, listen }

  if (join === undefined) return { ...common, role: 'member', ownContact: contactOf(node), joinersMax }
  if (!readSwitch('join.signs', join.signs))
    return { ...common, role: 'observer', ownContact: contactOf(node), joinersMax: 0 }

  // A signer that loses its data directory forgets what it has signed, so it must not come back under the same name.
  // It therefore marks itself as a signer in its contact. The members then record the ID of its directory, and refuse
  // it if that ID ever changes.
  const ownContact = writeContact({ name: node, peerUrls: [urls[node] ?? ''], features: [signerFeature] })
  return { ...common, role: 'signer', ownContact, joinersMax: 0 }
}

function checkJoiner({ node, members }: GroupOptions, join: Join): void {
  checkOptions('join', join, { address: anyValue, signs: anyValue })
  const { address } = join

  if (Object.keys(members).length === 0) throw new TypeError('members: a joiner must name the founding members')
  if (Object.hasOwn(members, node))
    throw new TypeError(`node: ${node} is the name of a member, so a joiner needs another name`)
  if (!isNodeId(node) || Buffer.byteLength(node) > nameBytesMax)
    throw new TypeError(`node: ${JSON.stringify(node)} is not a valid participant name of 1 to ${nameBytesMax} bytes`)

  // `addressIn` parses URLs, so it needs a scheme. Which one does not matter here.
  const parsed = addressIn(`http://${address}`)
  if (parsed === undefined || parsed.port === 0) throw new TypeError(`join.address: ${address} is not host:port`)
  const owner = Object.keys(members).find((name) => members[name] === address)
  if (owner !== undefined) throw new TypeError(`join.address: ${address} belongs to member ${owner}: use another port`)
}

/**
 * A member calls this with its own options when a joiner asks to be reached at `url`. Returns why the member must not
 * connect there, or undefined if it may. The rules are the same as for the members' own addresses.
 */
export function joinerUrlProblem(url: string, { tls, tlsFiles, insecure }: AddressOptions): string | undefined {
  const address = addressIn(url)
  if (address === undefined || address.port === 0) return 'its address is not host:port'

  const usesTls = (tls ?? tlsFiles) !== undefined
  if (address.secure !== usesTls) return 'either all participants use `tls`, or none'
  if (usesTls || readSwitch('insecure', insecure) || isLoopback(address.host)) return undefined
  return `${address.host} is not a loopback address, and the member has neither \`tls\` nor \`insecure\``
}
