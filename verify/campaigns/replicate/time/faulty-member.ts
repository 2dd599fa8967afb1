import { isError } from 'synod/internal/core'
import { clockMax, encodeValue, usualCommandRules } from 'synod/internal/machine'
import type { TimeReplicas } from './stamps.ts'

const hourMs = 3_600_000

/**
 * A member that follows PBFT, but lies about the time: in its reports, in its responses to its peers, and in its own
 * commands. It proposes those directly, and so waits for no check of the clocks.
 */
export class FaultyMember {
  private readonly replicas: TimeReplicas
  private readonly name: string
  private readonly isVersioned: boolean

  constructor(replicas: TimeReplicas, name: string, isVersioned: boolean) {
    this.replicas = replicas
    this.name = name
    this.isVersioned = isVersioned
  }

  /** Chooses a false time, and returns it. */
  chooseTime(): number {
    const { trueTime } = this.replicas
    const lies = [clockMax - hourMs, trueTime + hourMs, trueTime + 2000, trueTime - 2000, trueTime - hourMs, 0]
    return lies[this.replicas.choose(lies.length)] ?? 0
  }

  /** Sets the member's clock to the time, and proposes a command with it. A fault may keep that from being applied. */
  async proposeAt(time: number): Promise<void> {
    const { replicas, name } = this
    replicas.skewClock(name, time - replicas.trueTime)

    const member = replicas.localMember(name)
    const opened = await member.submit({ type: 'open', member: name, opening: member.incarnation() })
    if (isError(opened)) return

    const identity = { session: opened.session, sequence: 1, lowest: 1, key: undefined, client: undefined }
    const command = { text: encodeValue('faulty', 'command'), time: this.isVersioned ? time : undefined }
    await member.submit({ type: 'command', ...identity, ...command, ...usualCommandRules })
  }
}
