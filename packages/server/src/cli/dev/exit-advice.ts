import { join } from 'node:path'
import { styleText } from 'node:util'
import { faultModels } from 'synod/internal/assembly/names'
import { hexadecimal } from '../../base/identity.ts'
import { invocation, quoted } from '../../base/shell.ts'
import type { DevCertificates } from './dev-certificates.ts'
import type { DevMembers } from './dev-members.ts'
import type { DevOptions } from './dev-options.ts'
import { endpointsOf } from './dev-summary.ts'

// The lines with which `synod cluster dev` explains why a member's process has exited, and what the user can do.

export interface MemberExit {
  readonly name: string
  /** Completes a sentence that begins with the name: "exited with code 1". */
  readonly how: string
  /** The flags with which the member was started. */
  readonly flags: readonly string[]
}

/** For a member that never began to serve: says where its log is. */
export function failedStartLines({ name, how }: MemberExit, { dataDir }: DevOptions): string[] {
  return [`${styleText('red', `${name} ${how} before it was ready`)}; its log is ${join(dataDir, `${name}.log`)}`]
}

/** For a member that was serving: says whether the others still have a quorum, and how to restart the member. */
export function crashLines(
  { name, how, flags }: MemberExit,
  { engine }: DevOptions,
  { running, total }: { readonly running: number; readonly total: number },
): string[] {
  const { quorum, terms } = faultModels[engine]
  const needed = quorum(total)
  const consequence =
    running >= needed ? 'the others continue' : `no ${terms.quorum} is left: ${needed} of ${total} are needed`
  return [
    `${styleText('red', `${name} ${how}`)}: ${consequence}. It is not restarted automatically. To start it:`,
    `  ${invocation()} start ${flags.map(quoted).join(' ')}`,
  ]
}

/**
 * For a member that has lost its data: says how to replace it. The replacement gets a new name and new ports, because
 * the next `cluster dev` will start the lost member again with the old ones.
 */
export function lostDiskLines(
  { name }: MemberExit,
  { nodes, basePort, dataDir, engine }: DevOptions,
  members: DevMembers,
  tlsCertificates: DevCertificates | undefined,
): string[] {
  const cause = `${join(dataDir, name)} is empty or was replaced, so the other members will not let it rejoin`
  const what = styleText('red', `${name} has lost its disk and has exited`)
  // Replacing a PBFT member also takes a new signing key, so the two commands below would not be enough.
  if (faultModels[engine].isByzantine) return [`${what}: ${cause}. They continue without it`]

  const endpoints = `--endpoints ${endpointsOf(members.active)}${tlsCertificates?.clientFlags ?? ''}`
  const scheme = tlsCertificates === undefined ? 'http' : 'https'
  const replacement = `m${nodes + 1}`
  // The initial members take two ports each. Of the next two, the second is for peers.
  const peerPort = basePort + 2 * nodes + 1
  return [
    `${what}: ${cause}. Remove it, and add another member in its place:`,
    `  ${invocation()} member remove ${hexadecimal(members.find(name)?.id ?? 0n)} ${endpoints}`,
    `  ${invocation()} member add ${replacement} --peer-urls ${scheme}://127.0.0.1:${peerPort} ${endpoints}`,
  ]
}
