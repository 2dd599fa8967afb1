import { overlay, present, type NodeId, type TimerName } from '../../core/index.ts'
import { primaryOf, type Durable, type Message, type Pbft, type PbftState } from '../../protocols/pbft/index.ts'
import type { Check } from '../../simulator/index.ts'
import type { MemberEnvironment } from '../log-engine/engine-observer.ts'
import { GivenRequests } from './given-requests.ts'

type Environment = MemberEnvironment<Message, Durable>

export const blameCheckName = 'a backup blames the primary only for a request that the primary was sent'

/**
 * A check of simulated PBFT runs, which watches an honest replica from one start to the next crash.
 *
 * A backup that waits too long for a request tries to replace the primary. That is fair only if the primary has the
 * request. Otherwise a faulty member could depose an honest primary, by sending a request to the backups alone.
 *
 * The check takes a request as "given" to the primary if the backup has sent it there, or has seen the primary order
 * it. A backup can blame the primary in two ways, and may do either only for a request that was given:
 * - It starts its view-change timer for the request (`checkAwaited`).
 * - It counts the request as a sign of a slow primary (`checkPace`). Whenever its periodic `status` timer fires, the
 *   backup counts the requests that are still waiting, and adds that number to the running total `state.pace.waited`.
 */
export class BlameCheck {
  private readonly check: Check
  private pbft: Pbft | undefined
  private readonly given = new GivenRequests()
  /** The value of `state.pace.waited` when the `status` timer was last set. */
  private waitedBefore = 0

  constructor(check: Check) {
    this.check = check
  }

  /** Creates the replica with an environment that shows its messages and timers to this check. */
  watch(env: Environment, create: (env: Environment) => Pbft): Pbft {
    const watched = overlay(env, {
      send: (to: NodeId, message: Message): void => {
        this.given.noteSent(to, message)
        env.send(to, message)
      },
      sendAhead: (to: NodeId, message: Message): void => {
        this.given.noteSent(to, message)
        env.sendAhead(to, message)
      },
      setTimer: (timer: TimerName, min: number, max: number): void => {
        this.onTimerSet(timer)
        env.setTimer(timer, min, max)
      },
    })

    this.pbft = create(watched)
    return this.pbft
  }

  /** A backup sets a timer in both ways of blaming the primary, so that is when the check runs. */
  private onTimerSet(timer: TimerName): void {
    const { state, env } = present(this.pbft, 'a replica sets no timer in its constructor')

    // The replica sets the `status` timer just after it has counted. The growth of the total is thus the latest count.
    const counted = state.pace.waited - this.waitedBefore
    if (timer === 'status') this.waitedBefore = state.pace.waited

    // PBFT has three timers: `viewChange`, `status` and `commits`. The last one blames nobody.
    if (timer === 'commits') return
    if (Object.keys(state.waiting).length === 0) return

    const primary = primaryOf(state, state.view)
    const isBackup = primary !== env.self
    if (!isBackup) return

    this.given.noteOrdered(state, primary)

    if (timer === 'viewChange') this.checkAwaited(env.self, state, primary)
    else if (counted > 0) this.checkPace(env.self, state, primary, counted)
  }

  /** Checks the request for which the view-change timer runs. */
  private checkAwaited(self: NodeId, { awaited }: PbftState, primary: NodeId): void {
    // The timer may also run for something other than a request, such as a new-view message.
    if (typeof awaited !== 'object' || !('origin' in awaited)) return
    // Record for the run's report that the check was put to the test.
    this.check.markInForce()

    if (this.given.has(primary, awaited)) return
    this.check.fail(`${self} times request ${awaited.sequence} of ${awaited.origin}, but has not sent it to ${primary}`)
  }

  /** Checks that the backup has counted no more waiting requests in this interval than the primary was given. */
  private checkPace(self: NodeId, state: PbftState, primary: NodeId, counted: number): void {
    this.check.markInForce()

    const given = Object.values(state.waiting).filter(({ request }) => this.given.has(primary, request.command))
    if (counted <= given.length) return
    this.check.fail(
      `${self} counts ${counted} waiting requests against ${primary}, which was sent only ${given.length}`,
    )
  }
}
