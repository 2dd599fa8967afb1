// `synod member list`, `add`, `remove`, `promote` and `update`, and `synod move-leader`. cluster-program.ts declares
// them. They use etcd's API, so they also work against etcd. Each returns its exit code.

import { dirname } from 'node:path'
import { Rejected, type Endpoint } from '@synod/client/internal/cluster'
import { reportedFaultModel } from 'synod/internal/assembly/names'
import { isInstance, printable } from 'synod/internal/core'
import { Code, GrpcError } from 'synod/internal/grpc'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { rpc } from '../../proto/codec.ts'
import type { Decoded, Member } from '../../proto/message-types.ts'
import { networkAddressIn, parseAddresses } from '../../config/addresses.ts'
import type { Address } from '../../config/addresses.ts'
import { withClient, type Client, type ClientOptions } from '../client.ts'
import { checkName, checkReachable } from '../../config/initial-members.ts'
import { hexadecimal } from '../../base/identity.ts'
import { signersIn } from '../../config/signers.ts'
import { requireLeader, withLocalClient } from '../local-client.ts'
import type { LocalClient } from '../local-client.ts'
import { printJson, printLine, printWarning, table } from '../../terminal/output.ts'
import { invocation, quoted } from '../../base/shell.ts'
import { addedMemberCommand } from './added-member-command.ts'

type MembersResponse = Decoded<'MemberListResponse'>
type MemberAddResponse = Decoded<'MemberAddResponse'>

/** Gets the committed membership with a linearizable read. */
async function askMembers(client: Client): Promise<MembersResponse> {
  return client.ask(...rpc('/etcdserverpb.Cluster/MemberList', { linearizable: true }))
}

/** Gets one member's view of the membership. It needs no leader, but may include removed members. */
export async function askKnownMembers(client: Client): Promise<MembersResponse> {
  return client.ask(...rpc('/etcdserverpb.Cluster/MemberList'))
}

/** Returns the name of the cluster's consensus engine, or an empty string if the cluster runs etcd. */
async function askEngine(client: Client): Promise<string> {
  const { engine } = await client.ask(...rpc('/etcdserverpb.Maintenance/Status'))
  return engine
}

export interface MemberListOptions extends ClientOptions {
  readonly serializable?: boolean
}

/** An operator needs this list most when there is no quorum, so it falls back to what one member knows. */
async function askMembersOrKnown(client: LocalClient): Promise<MembersResponse> {
  const call = rpc('/etcdserverpb.Cluster/MemberList', { linearizable: true })
  const defaultTimeout = undefined
  try {
    return await client.firstResponse(async (endpoint) =>
      client.askOne(endpoint, ...call, defaultTimeout, requireLeader),
    )
  } catch (error) {
    if (!(error instanceof Rejected) || error.code !== Code.unavailable) throw error
  }

  const known = await askKnownMembers(client)
  printWarning('this list may be stale, because no quorum confirmed it')
  return known
}

export async function memberList(options: MemberListOptions): Promise<number> {
  const ask = options.serializable === true ? askKnownMembers : askMembersOrKnown
  const { header, members } = await withLocalClient(options, ask)

  if (options.json === true) {
    printJson({ clusterId: hexadecimal(header.clusterId), members: members.map(memberJson) })
    return exitCodes.ok
  }

  const rows = members.map(({ id, name, peerUrls, clientUrls, isLearner }) => [
    hexadecimal(id),
    name,
    isLearner ? 'learner' : 'voter',
    peerUrls.join(','),
    clientUrls.join(','),
  ])
  printLine(table([['ID', 'NAME', 'ROLE', 'PEERS', 'CLIENTS'], ...rows]))
  return exitCodes.ok
}

function memberJson({ id, name, peerUrls, clientUrls, isLearner }: Member): object {
  return { id: hexadecimal(id), name, peerUrls, clientUrls, isLearner }
}

export interface MemberAddOptions extends ClientOptions {
  readonly peerUrls: string
  readonly learner?: boolean
  /** With `--engine pbft`: the file that names the new member's public key. */
  readonly signersFile?: string
}

/** Ends the error message for a membership change whose outcome is unknown. */
const changeUnknown = 'the change may have been made, or may still be. Check `synod member list` before you retry.'

/** Adds a member that is not running yet, and prints the command to start it. Does not wait until it votes. */
export async function memberAdd(name: string, options: MemberAddOptions): Promise<number> {
  checkName(name, '<name>')
  const addresses = parseAddresses(options.peerUrls, '--peer-urls')
  for (const address of addresses) checkReachable(address, '--peer-urls')

  const { engine, added } = await addMember(name, addresses, options)
  const { header, member, members } = added
  const [peer] = addresses
  if (member === undefined || peer === undefined)
    throw new CommandError('the response does not say which member was added: check `synod member list`')

  const keysDirectory = options.signersFile === undefined ? undefined : dirname(options.signersFile)
  const { command, clientUrl, configLines } = addedMemberCommand(name, peer, members, engine, keysDirectory)
  if (options.json === true) {
    printJson({ clusterId: hexadecimal(header.clusterId), member: { ...memberJson(member), name }, start: command })
    return exitCodes.ok
  }

  const isLearner = options.learner === true
  const role = isLearner
    ? 'as a learner, until it is promoted'
    : 'as a voter: it votes once it is running and has caught up'
  printLine(`member ${hexadecimal(member.id)} is added to cluster ${hexadecimal(header.clusterId)}, ${role}.`)
  printLine(`Start it on its own host with an empty data directory. This example serves clients at ${clientUrl}:`)
  printLine(`  ${command}`)
  if (command.includes('-cert-file=')) {
    printLine('It reads its certificates from the working directory. If it has none yet, create them:')
    printLine(`  ${invocation()} certificates create --directory … --members ${quoted(`${name}=${peer.host}`)}`)
  }

  printLine("With a configuration file, copy another member's file and set these lines:")
  for (const line of configLines) printLine(`  ${line}`)
  printLine('If the file sets listen-peer-urls or advertise-client-urls, change those addresses too.')
  return exitCodes.ok
}

/**
 * Adds the member, unless the name is taken. If the outcome is unknown, checks whether the member was added after all.
 */
async function addMember(
  name: string,
  addresses: readonly Address[],
  options: MemberAddOptions,
): Promise<{ readonly engine: string; readonly added: MemberAddResponse }> {
  const peerUrls = addresses.map(({ url }) => url)
  const request = { peerUrls, isLearner: options.learner === true }

  let membersBefore: readonly Member[] = []
  let engine = ''
  try {
    const added = await withClient(options, async (client) => {
      membersBefore = (await askMembers(client)).members
      if (membersBefore.some((member) => member.name === name))
        throw new CommandError(`a member named ${name} already exists: choose another name`)

      engine = await askEngine(client)
      const signer = reportedFaultModel(engine).isByzantine ? { 'synod-signer': publicKeyOf(name, options) } : {}
      const call = rpc('/etcdserverpb.Cluster/MemberAdd', request)
      return changeMembers(client, { engine, members: membersBefore }, ...call, {
        // Get the response as soon as the change commits. The new member cannot vote until the user has run the start
        // command, which is printed only after this response.
        metadata: { 'synod-answer': 'decided', ...signer },
        unknown: changeUnknown,
      })
    })
    return { engine, added }
  } catch (error) {
    if (!(error instanceof CommandError) || error.exitCode !== exitCodes.unknown) throw error
    const added = await findAdded(peerUrls, membersBefore, options)
    if (added === undefined) throw error
    return { engine, added }
  }
}

function publicKeyOf(name: string, { signersFile }: MemberAddOptions): string {
  const key = signersFile === undefined ? undefined : signersIn(signersFile).get(name)
  if (key !== undefined) return key

  const missing = signersFile === undefined ? 'this flag is required' : `${signersFile} has no key for member ${name}`
  throw new UsageError(
    `--signers-file: ${missing}, because the members of this cluster sign their messages. ` +
      `\`synod certificates create --directory … --members ${name}=HOST\` creates the key`,
  )
}

/**
 * After an unknown outcome, looks for the new member in the member list. Returns undefined if it is not listed, or if
 * the list cannot be read.
 */
async function findAdded(
  peerUrls: readonly string[],
  membersBefore: readonly Member[],
  options: ClientOptions,
): Promise<MemberAddResponse | undefined> {
  const known = new Set(membersBefore.map(({ id }) => id))
  try {
    const { header, members } = await withClient({ ...options, commandTimeout: '2s' }, askMembers)
    const member = members.find(
      ({ id, peerUrls: urls }) => !known.has(id) && urls.some((url) => peerUrls.includes(url)),
    )
    return member === undefined ? undefined : { header, member, members }
  } catch (error) {
    // The outcome stays unknown, which the caller reports.
    if (error instanceof CommandError) return undefined
    throw error
  }
}

export async function memberRemove(member: string, options: ClientOptions): Promise<number> {
  return changeMember(member, options, 'MemberRemove', 'is removed. If it is running, its process will exit')
}

export async function memberPromote(member: string, options: ClientOptions): Promise<number> {
  return changeMember(member, options, 'MemberPromote', 'is a voter')
}

export interface MemberUpdateOptions extends ClientOptions {
  readonly peerUrls: string
}

export async function memberUpdate(member: string, options: MemberUpdateOptions): Promise<number> {
  const peerUrls = parseAddresses(options.peerUrls, '--peer-urls').map(({ url }) => url)
  const confirmation = `now has the peer URLs ${peerUrls.join(', ')}`
  return changeMember(member, options, 'MemberUpdate', confirmation, peerUrls)
}

/** Removes, promotes or updates a member. `confirmation` completes a sentence that begins with the member. */
async function changeMember(
  idOrName: string,
  options: ClientOptions,
  method: 'MemberRemove' | 'MemberPromote' | 'MemberUpdate',
  confirmation: string,
  peerUrls?: readonly string[],
): Promise<number> {
  const { member, members } = await withClient(options, async (client) => {
    const { members: before } = await askMembers(client)
    const found = memberNamed(idOrName, before)
    const request = { id: found.id, peerUrls }
    const call = rpc(`/etcdserverpb.Cluster/${method}`, request)
    // An update needs no consent from a PBFT quorum, because each member changes its own addresses. With an empty
    // engine name, `changeMembers` sends one ordinary request.
    const engine = method === 'MemberUpdate' ? '' : await askEngine(client)
    const response = await changeMembers(client, { engine, members: before }, ...call, { unknown: changeUnknown })
    return { member: found, ...response }
  })

  if (options.json === true) printJson({ member: hexadecimal(member.id), members: members.map(memberJson) })
  else printLine(`member ${title(member)} ${confirmation}`)
  return exitCodes.ok
}

function title({ id, name }: Member): string {
  return name === '' ? hexadecimal(id) : `${hexadecimal(id)} (${printable(name)})`
}

/** Finds a member by its unique name, or else by its hexadecimal ID. */
function memberNamed(text: string, members: readonly Member[]): Member {
  const id = /^(0x)?[0-9a-f]{1,16}$/i.test(text) ? BigInt(`0x${text.replace(/^0x/i, '')}`) : undefined
  const byId = members.find((member) => member.id === id)
  const byName = members.filter((member) => member.name === text)
  const found = byName[0] ?? byId

  if (byName.length > 1) throw new UsageError(`${byName.length} members are named ${text}: use the member ID`)
  if (found !== undefined) return found
  const known = members.map((member) => title(member)).join(', ')
  throw new CommandError(`there is no member ${text}: the members are ${known}${unnamedMembersHint(members)}`)
}

/** The name that was given to `member add` may belong to a member that has not published it yet. */
function unnamedMembersHint(members: readonly Member[]): string {
  const unnamed = members.filter(({ name }) => name === '')
  if (unnamed.length === 0) return ''
  const listed = unnamed.map(({ id, peerUrls }) => `${hexadecimal(id)} at ${peerUrls.join(', ')}`).join('; ')
  return `. A member has no name until it has started and joined, so use its ID: ${listed}`
}

const transferUnknown = 'leadership may still move. Check `synod status --cluster`.'

/** Finds the leader and asks it to transfer leadership. */
export async function moveLeader(target: string, options: ClientOptions): Promise<number> {
  const member = await withClient(options, async (client) => {
    const { members } = await askMembers(client)
    const found = memberNamed(target, members)

    const leader = await findLeader(client, members)
    const call = rpc('/etcdserverpb.Maintenance/MoveLeader', { target: found.id })
    await client.changeAt(leader, ...call, { unknown: transferUnknown })
    return found
  })

  if (options.json === true) printJson({ leader: hexadecimal(member.id) })
  else printLine(`member ${title(member)} is the leader`)
  return exitCodes.ok
}

async function findLeader(client: Client, members: readonly Member[]): Promise<Endpoint> {
  const advertised = members.flatMap(({ clientUrls }) => networkAddressIn(clientUrls) ?? [])
  const addresses = [...client.endpoints, ...advertised]
  // Ask all members at once, because a frozen one would use up the command timeout.
  const attempts = addresses.map(async (address) => ((await isLeader(client, address)) ? address : undefined))
  const leader = await firstDefined(attempts)
  if (leader === undefined) throw new CommandError('no leader was found: check `synod status --cluster`')
  return leader
}

/** Resolves with the first defined result, or with undefined if there is none. */
async function firstDefined<Result>(attempts: readonly Promise<Result | undefined>[]): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const resolveIfDefined = (result: Result | undefined): void => {
      if (result !== undefined) resolve(result)
    }
    for (const attempt of attempts) attempt.then(resolveIfDefined, reject)
    void Promise.allSettled(attempts).then(() => resolve(undefined))
  })
}

/** An unreachable member counts as not leading, since it could not be asked to transfer leadership either. */
async function isLeader(client: Client, address: Endpoint): Promise<boolean> {
  try {
    const { leader, header } = await client.askOne(address, ...rpc('/etcdserverpb.Maintenance/Status'))
    return leader === header.memberId
  } catch (error) {
    if (error instanceof GrpcError) return false
    throw error
  }
}

/**
 * Changes the membership. With `--engine pbft`, no single member can do that: every endpoint is asked to consent, and
 * the change takes effect once a quorum has.
 */
async function changeMembers<Answer>(
  client: Client,
  { engine, members }: { readonly engine: string; readonly members: readonly Member[] },
  ...[path, write, read, options]: Parameters<typeof client.change<Answer>>
): Promise<Answer> {
  const { isByzantine, quorum } = reportedFaultModel(engine)
  if (!isByzantine) return client.change(path, write, read, options)

  const voters = members.filter(({ isLearner }) => !isLearner).length
  const needed = quorum(voters)
  if (client.endpoints.length < needed)
    throw new UsageError(
      `--endpoints names ${client.endpoints.length} of the members, and ${needed} of ${voters} must consent to this change: name all of them`,
    )

  const asked = client.endpoints.map(async (endpoint) => client.changeAt(endpoint, path, write, read, options))
  try {
    return await Promise.any(asked)
  } catch (error) {
    const failures: readonly unknown[] = isInstance(error, AggregateError) ? error.errors : [error]
    // An unknown outcome takes precedence over rejections from other members.
    const notRejected = failures.find((failure) => !(failure instanceof Rejected))
    if (notRejected !== undefined) throw notRejected
    throw new CommandError(failures.map((failure) => messageOf(failure)).join('\n'))
  }
}
