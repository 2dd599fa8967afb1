import { dirname } from 'node:path'
import { reportedFaultModel } from 'synod/internal/assembly/names'
import { CommandError, exitCodes, UsageError } from '../../../base/exit.ts'
import { rpc } from '../../../proto/codec.ts'
import type { Decoded, Member } from '../../../proto/message-types.ts'
import { parseAddresses } from '../../../config/addresses.ts'
import type { Address } from '../../../config/addresses.ts'
import { withClient, type ClientOptions } from '../../client.ts'
import { checkName } from '../../../config/initial-members.ts'
import { checkReachable } from '../../../config/peer-urls.ts'
import { hexadecimal } from '../../../base/identity.ts'
import { signersIn } from '../../../config/signers.ts'
import { printJson, printLine } from '../../../terminal/output.ts'
import { invocation, quoted } from '../../../base/shell.ts'
import { addedMemberCommand, type AddedMemberCommand } from '../added-member-command.ts'
import { memberJson } from './member-names.ts'
import { askConfirmedMembers, askEngine, sendMembershipChange, unknownChangeAdvice } from './membership-requests.ts'
import { checkPeerScheme } from './peer-scheme.ts'

// `synod member add`. It uses etcd's API, so it also works against etcd. A Synod cluster runs one of several consensus
// protocols, called "engines". Only PBFT needs special treatment here, because its members sign their messages.

type MemberAddResponse = Decoded<'MemberAddResponse'>

export interface MemberAddOptions extends ClientOptions {
  readonly peerUrls: string
  readonly learner?: boolean
  /** With `--engine pbft`: the file that names the new member's public key. */
  readonly signersFile?: string
}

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
  const start = addedMemberCommand(name, peer, members, engine, keysDirectory)
  if (options.json === true) {
    printJson({
      clusterId: hexadecimal(header.clusterId),
      member: { ...memberJson(member), name },
      start: start.command,
    })
    return exitCodes.ok
  }

  const isLearner = options.learner === true
  const role = isLearner
    ? 'as a learner, until it is promoted'
    : 'as a voter: it votes once it is running and has caught up'
  printLine(`member ${hexadecimal(member.id)} is added to cluster ${hexadecimal(header.clusterId)}, ${role}.`)
  printHowToStart(name, peer, start)
  return exitCodes.ok
}

function printHowToStart(name: string, peer: Address, { command, clientUrl, configLines }: AddedMemberCommand): void {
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
      checkPeerScheme(addresses, membersBefore)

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
