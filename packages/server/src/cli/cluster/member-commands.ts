// `synod member list`, `add`, `remove`, `promote` and `update`, and `synod move-leader`. Each command returns its exit
// code. They use etcd's API, so they also work against etcd.
//
// A Synod cluster runs one of several consensus protocols, called "engines". Only PBFT needs special treatment here: it
// tolerates Byzantine (lying) members, so its members sign their messages, and none can change the membership alone.
//
// `rpc(path, request)` returns three arguments for a client's method: the path, a function that writes the request, and
// one that reads the response. `client.ask` is for reads, and `client.change` for writes.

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
async function askConfirmedMembers(client: Client): Promise<MembersResponse> {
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

/**
 * An operator needs the member list most when there is no quorum. So if no quorum confirms the list, this falls back to
 * what one member knows. `requireLeader` makes a member without a leader fail at once, instead of waiting for one.
 */
async function askConfirmedOrKnownMembers(client: LocalClient): Promise<MembersResponse> {
  const call = rpc('/etcdserverpb.Cluster/MemberList', { linearizable: true })
  // An undefined timeout stands for the time that is left until the command's deadline.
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
  const ask = options.serializable === true ? askKnownMembers : askConfirmedOrKnownMembers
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
const unknownChangeAdvice =
  'the change may have been made, or may still be. Check `synod member list` before you retry.'

/** Adds a member that is not running yet, and prints the command to start it. Does not wait until it votes. */
export async function memberAdd(name: string, options: MemberAddOptions): Promise<number> {
  checkName(name, '<name>')
  const addresses = parseAddresses(options.peerUrls, '--peer-urls')
  for (const address of addresses) checkReachable(address, '--peer-urls')

  const { engine, added } = await requestAddition(name, addresses, options)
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
  const needsCertificates = command.includes('-cert-file=')
  if (needsCertificates) {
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
async function requestAddition(
  name: string,
  addresses: readonly Address[],
  options: MemberAddOptions,
): Promise<{ readonly engine: string; readonly added: MemberAddResponse }> {
  const peerUrls = addresses.map(({ url }) => url)
  const request = { peerUrls, isLearner: options.learner === true }

  // Both are learned before the change is sent. If its outcome is unknown, the `catch` below needs them.
  let membersBefore: readonly Member[] = []
  let engine = ''
  try {
    const added = await withClient(options, async (client) => {
      membersBefore = (await askConfirmedMembers(client)).members
      if (membersBefore.some((member) => member.name === name))
        throw new CommandError(`a member named ${name} already exists: choose another name`)

      engine = await askEngine(client)
      // A PBFT cluster must be told the public key with which the new member will sign.
      const signer = reportedFaultModel(engine).isByzantine ? { 'synod-signer': publicKeyOf(name, options) } : {}
      const call = rpc('/etcdserverpb.Cluster/MemberAdd', request)
      return sendMembershipChange(client, { engine, members: membersBefore }, ...call, {
        // This header asks for the response as soon as the change commits, without waiting until the new member votes.
        // That wait could never end: the user starts the member with a command that is printed only after the response.
        metadata: { 'synod-answer': 'decided', ...signer },
        unknown: unknownChangeAdvice,
      })
    })
    return { engine, added }
  } catch (error) {
    const isOutcomeUnknown = error instanceof CommandError && error.exitCode === exitCodes.unknown
    if (!isOutcomeUnknown) throw error

    const added = await findAddedMember(peerUrls, membersBefore, options)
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
async function findAddedMember(
  peerUrls: readonly string[],
  membersBefore: readonly Member[],
  options: ClientOptions,
): Promise<MemberAddResponse | undefined> {
  const earlierIds = new Set(membersBefore.map(({ id }) => id))
  const isAddedMember = (member: Member): boolean =>
    !earlierIds.has(member.id) && member.peerUrls.some((url) => peerUrls.includes(url))

  try {
    const { header, members } = await withClient({ ...options, commandTimeout: '2s' }, askConfirmedMembers)
    const member = members.find(isAddedMember)
    return member === undefined ? undefined : { header, member, members }
  } catch (error) {
    // The outcome stays unknown, which the caller reports.
    if (error instanceof CommandError) return undefined
    throw error
  }
}

export async function memberRemove(member: string, options: ClientOptions): Promise<number> {
  return runMemberCommand(member, options, 'MemberRemove', 'is removed. If it is running, its process will exit')
}

export async function memberPromote(member: string, options: ClientOptions): Promise<number> {
  return runMemberCommand(member, options, 'MemberPromote', 'is a voter')
}

export interface MemberUpdateOptions extends ClientOptions {
  readonly peerUrls: string
}

export async function memberUpdate(member: string, options: MemberUpdateOptions): Promise<number> {
  const peerUrls = parseAddresses(options.peerUrls, '--peer-urls').map(({ url }) => url)
  const confirmation = `now has the peer URLs ${peerUrls.join(', ')}`
  return runMemberCommand(member, options, 'MemberUpdate', confirmation, peerUrls)
}

/**
 * The common part of `remove`, `promote` and `update`: finds the member, sends the request, and prints the result as
 * "member ID (NAME) `confirmation`". `peerUrls` is only for an update.
 */
async function runMemberCommand(
  idOrName: string,
  options: ClientOptions,
  method: 'MemberRemove' | 'MemberPromote' | 'MemberUpdate',
  confirmation: string,
  peerUrls?: readonly string[],
): Promise<number> {
  const { member, members } = await withClient(options, async (client) => {
    const { members: before } = await askConfirmedMembers(client)
    const found = findMember(idOrName, before)
    const request = { id: found.id, peerUrls }
    const call = rpc(`/etcdserverpb.Cluster/${method}`, request)
    const changeOptions = { unknown: unknownChangeAdvice }

    // Even with PBFT, an update needs no consent from a quorum, because each member changes its own addresses.
    if (method === 'MemberUpdate') return { member: found, ...(await client.change(...call, changeOptions)) }

    const engine = await askEngine(client)
    const response = await sendMembershipChange(client, { engine, members: before }, ...call, changeOptions)
    return { member: found, ...response }
  })

  if (options.json === true) printJson({ member: hexadecimal(member.id), members: members.map(memberJson) })
  else printLine(`member ${idWithName(member)} ${confirmation}`)
  return exitCodes.ok
}

function idWithName({ id, name }: Member): string {
  return name === '' ? hexadecimal(id) : `${hexadecimal(id)} (${printable(name)})`
}

/** Finds a member by its unique name, or else by its hexadecimal ID. */
function findMember(text: string, members: readonly Member[]): Member {
  const byName = members.filter((member) => member.name === text)
  if (byName.length > 1) throw new UsageError(`${byName.length} members are named ${text}: use the member ID`)

  const id = /^(0x)?[0-9a-f]{1,16}$/i.test(text) ? BigInt(`0x${text.replace(/^0x/i, '')}`) : undefined
  const found = byName[0] ?? members.find((member) => member.id === id)
  if (found !== undefined) return found

  const known = members.map((member) => idWithName(member)).join(', ')
  throw new CommandError(`there is no member ${text}: the members are ${known}${unnamedMembersHint(members)}`)
}

/** The name that was given to `member add` may belong to a member that has not published it yet. */
function unnamedMembersHint(members: readonly Member[]): string {
  const unnamed = members.filter(({ name }) => name === '')
  if (unnamed.length === 0) return ''
  const listed = unnamed.map(({ id, peerUrls }) => `${hexadecimal(id)} at ${peerUrls.join(', ')}`).join('; ')
  return `. A member has no name until it has started and joined, so use its ID: ${listed}`
}

/** Ends the error message for a transfer of leadership whose outcome is unknown. */
const unknownTransferAdvice = 'leadership may still move. Check `synod status --cluster`.'

/** Finds the leader and asks it to transfer leadership. */
export async function moveLeader(target: string, options: ClientOptions): Promise<number> {
  const member = await withClient(options, async (client) => {
    const { members } = await askConfirmedMembers(client)
    const found = findMember(target, members)

    const leader = await findLeader(client, members)
    const call = rpc('/etcdserverpb.Maintenance/MoveLeader', { target: found.id })
    await client.changeAt(leader, ...call, { unknown: unknownTransferAdvice })
    return found
  })

  if (options.json === true) printJson({ leader: hexadecimal(member.id) })
  else printLine(`member ${idWithName(member)} is the leader`)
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
 * Sends a membership change. The arguments after the second are those of `client.change`.
 *
 * With most engines, that is one request to any member. With PBFT, each member must be asked separately to consent, and
 * the change takes effect once a quorum has. The request then goes to all endpoints, and the first success is returned.
 */
async function sendMembershipChange<Answer>(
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
    // All have failed. If any outcome is unknown, the change may still happen, so that error must be the one reported.
    const notRejected = failures.find((failure) => !(failure instanceof Rejected))
    if (notRejected !== undefined) throw notRejected
    throw new CommandError(failures.map((failure) => messageOf(failure)).join('\n'))
  }
}
