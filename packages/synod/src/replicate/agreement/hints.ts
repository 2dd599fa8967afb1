import { membersOf } from '../../core/index.ts'
import { handlersOf, type MachineCode, type MachineState } from '../../machine/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import { nameOf } from '../base/names.ts'
import type { Signals } from '../base/signals.ts'
import { codeSumOf, libraryOf, runtimeOf } from '../upgrade/libraries.ts'
import { newestVersionOf } from '../upgrade/versions.ts'

interface HintsParts {
  readonly member: Pick<LocalMember, 'self' | 'status'>
  readonly machine: Pick<MachineState, 'version' | 'recorder' | 'rules' | 'execution'>
  readonly code: MachineCode
  readonly runtime: string
  readonly isByzantine: boolean
  readonly signals: Signals
}

/**
 * When a member's state differs from that of its peers, this class suggests why. Each member publishes its library
 * version (of SQLite, for example), a checksum of its code, and its JavaScript runtime in the membership. A difference
 * in any of them is a likely cause. `Comparison` appends the resulting text to its error messages.
 */
export class Hints {
  private readonly parts: HintsParts
  /** The runtime of this member's previous incarnation. If it has changed, a replay may compute other results. */
  private earlierRuntime: string | undefined

  constructor(parts: HintsParts) {
    this.parts = parts

    const { member, signals } = parts
    // When the member has just read its directory, the membership still has what the previous incarnation has
    // published.
    signals.opened.on(() => (this.earlierRuntime = runtimeOf(member.status.membership, member.self)))
  }

  /** Returns sentences to append to a report of divergence, or '' if there is nothing to add. */
  text(): string {
    const { withoutCommands } = this.parts.code.machine
    if (withoutCommands !== undefined) {
      // Pages are only copied, so no library computes anything from them.
      const hasPages = this.parts.machine.recorder?.pages !== undefined
      return `${sentencesOf(hasPages ? [] : [this.libraryCause()])}. ${withoutCommands.divergenceAdvice}`
    }

    // During a deployment the members' code is expected to differ, so that is not reported as a cause of its own.
    const causes = [this.libraryCause(), this.deploymentCause() ?? this.changedCodeCause(), this.runtimeCause()]
    return sentencesOf(causes) + this.prevention()
  }

  /** Advises running commands on the leader. Returns '' if they run there already, or cannot (PBFT). */
  private prevention(): string {
    const { machine, code, isByzantine } = this.parts
    const handlers = handlersOf(code.machine)
    if (isByzantine || machine.execution === 'leader' || handlers?.runsOnLeader === true) return ''

    const goal = '. To let commands use any library and change in a deployment'
    // That needs declared commands, and a storage with a recorder, which captures the writes of a command.
    if (handlers === undefined || machine.recorder === undefined)
      return `${goal}, declare \`commands\` with \`collections\` or \`sqlite\``

    if (handlers.execution === 'all') return `${goal}, remove \`execution: 'all'\``
    return machine.rules.leaderByDefault ? '' : `${goal}, finalize the Synod upgrade`
  }

  // Each of the following methods describes one possible cause, or returns undefined if nothing points to it.

  private libraryCause(): string | undefined {
    const { self, status } = this.parts.member
    const ownLibrary = this.parts.code.machine.library

    const others = membersOf(status.membership)
      .filter((member) => member !== self && libraryOf(status.membership, member) !== ownLibrary)
      .map(
        (member) =>
          `${nameOf(member, status.membership)} has ${libraryOf(status.membership, member) ?? 'an unknown version'}`,
      )
    if (ownLibrary === undefined || others.length === 0) return undefined

    return `that this member has ${ownLibrary}, but ${others.join(' and ')}: use one version on all members`
  }

  /** A _deployment_ is in progress while some member has code for a newer version than the cluster has switched to. */
  private deploymentCause(): string | undefined {
    const { member, machine, code } = this.parts
    const newest = Math.max(code.versions.at(-1) ?? 0, newestVersionOf(member.status.membership))
    if (newest <= machine.version) return undefined

    return (
      `the deployment of version ${newest}: until the switch, its code must give the same results, writes and events ` +
      `as the code of version ${machine.version}`
    )
  }

  private changedCodeCause(): string | undefined {
    const { member, machine, code } = this.parts
    const { membership } = member.status
    const ownSum = String(code.sums[machine.version])

    const others = membersOf(membership).filter((id) => {
      const sum = codeSumOf(membership, id, machine.version)
      return id !== member.self && sum !== undefined && sum !== ownSum
    })
    if (others.length === 0) return undefined

    return (
      `that the code of the machine differs from that on ${others.map((id) => nameOf(id, this.parts.member.status.membership)).join(' and ')}, without a ` +
      'new version. Before you repair a member, find out which code is right: the majority may run the wrong one'
    )
  }

  private runtimeCause(): string | undefined {
    const { runtime, member } = this.parts
    const { membership } = member.status

    const others = membersOf(membership).flatMap((id) => {
      const isSelf = id === member.self
      const otherRuntime = isSelf ? this.earlierRuntime : runtimeOf(membership, id)
      if (otherRuntime === undefined || otherRuntime === runtime) return []
      return isSelf ? `it ran on ${otherRuntime} before` : `${nameOf(id, membership)} runs on ${otherRuntime}`
    })
    if (others.length === 0) return undefined

    return (
      `that this member runs on ${runtime}, but ${others.join(' and ')}: \`**\`, \`Math\` and \`Intl\` may give other ` +
      'results on another runtime'
    )
  }
}

function sentencesOf(causes: readonly (string | undefined)[]): string {
  return causes.map((cause) => (cause === undefined ? '' : `. A likely cause is ${cause}`)).join('')
}
