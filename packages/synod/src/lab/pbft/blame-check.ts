import { overlay, present, type NodeId, type TimerName } from '../../core/index.ts'
import {
  primaryOf,
  type Durable,
  type Message,
  type Pbft,
  type PbftState,
  type Request,
} from '../../protocols/pbft/index.ts'
import { requestOf } from '../../protocols/pbft/requests.ts'
import type { Check } from '../../simulator/index.ts'
import type { MemberEnvironment } from '../log-engine/engine-observer.ts'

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
 * - It counts the request as a sign of a slow primary (`checkPace`). At each periodic status, the backup adds the
 *   number of such requests to `state.pace.waited`.
 */
export class BlameCheck {
  private readonly check: Check
  private pbft: Pbft | undefined
  /**
   * The highest request number that was given to a replica, keyed by that replica and by the member that made the
   * request (its `origin`). A member numbers its requests in order.
   */
  private readonly highestGiven = new Map<string, number>()
  /** The value of `pace.waited` after the previous status interval. */
  private waitedBefore = 0

  constructor(check: Check) {
    this.check = check
  }

  /** Creates the replica with an environment that shows its messages and timers to this check. */
  watch(env: Environment, create: (env: Environment) => Pbft): Pbft {
    const watched = overlay(env, {
      send: (to: NodeId, message: Message): void => {
        this.noteSent(to, message)
        env.send(to, message)
      },
      sendAhead: (to: NodeId, message: Message): void => {
        this.noteSent(to, message)
        env.sendAhead(to, message)
      },
      setTimer: (timer: TimerName, min: number, max: number): void => {
        this.timerSet(timer)
        env.setTimer(timer, min, max)
      },
    })

    this.pbft = create(watched)
    return this.pbft
  }

  private noteSent(to: NodeId, message: Message): void {
    if (message.type === 'bundle') for (const bundled of message.messages) this.noteSent(to, bundled)
    if (message.type === 'request') this.noteGiven(to, message)
  }

  /** The primary evidently has every request that it has ordered in this view. */
  private noteOrdered(state: PbftState, primary: NodeId): void {
    for (const { proposed, accepted } of Object.values(state.slots)) {
      // Either field holds the primary's proposal for this sequence number.
      const prePrepare = proposed ?? accepted
      if (prePrepare?.view !== state.view) continue

      const request = requestOf(state, prePrepare.sequence, prePrepare.digest)
      if (request !== undefined) this.noteGiven(primary, request)
    }
  }

  private noteGiven(replica: NodeId, { command }: Request): void {
    const key = `${replica} ${command.origin}`
    this.highestGiven.set(key, Math.max(this.highestGiven.get(key) ?? 0, command.sequence))
  }

  private wasGiven(replica: NodeId, { origin, sequence }: { origin: NodeId; sequence: number }): boolean {
    return sequence <= (this.highestGiven.get(`${replica} ${origin}`) ?? 0)
  }

  /**
   * Checks the replica whenever it sets a timer. It sets the view-change timer when it starts to time a request, and
   * the status timer at the end of each status interval, in which it has counted the waiting requests.
   */
  private timerSet(timer: TimerName): void {
    const { state, env } = present(this.pbft, 'a replica sets no timer in its constructor')
    const newWaits = state.pace.waited - this.waitedBefore
    if (timer === 'status') this.waitedBefore = state.pace.waited

    // There is nothing to check for the `commits` timer, which blames nobody, nor while no request is waiting. The
    // primary does not blame itself.
    if (timer === 'commits' || Object.keys(state.waiting).length === 0) return
    const primary = primaryOf(state, state.view)
    if (primary === env.self) return

    this.noteOrdered(state, primary)

    if (timer === 'viewChange') this.checkAwaited(env.self, state, primary)
    else if (newWaits > 0) this.checkPace(env.self, state, primary, newWaits)
  }

  /** Checks the request for which the view-change timer runs. */
  private checkAwaited(self: NodeId, { awaited }: PbftState, primary: NodeId): void {
    // The timer may also run for something other than a request, such as a new-view message.
    if (typeof awaited !== 'object' || !('origin' in awaited)) return
    this.check.markInForce()

    if (this.wasGiven(primary, awaited)) return
    this.check.fail(`${self} times request ${awaited.sequence} of ${awaited.origin}, but has not sent it to ${primary}`)
  }

  /** Checks that the backup has counted no more waiting requests in this interval than the primary was given. */
  private checkPace(self: NodeId, state: PbftState, primary: NodeId, counted: number): void {
    this.check.markInForce()

    const given = Object.values(state.waiting).filter(({ request }) => this.wasGiven(primary, request.command))
    if (counted <= given.length) return
    this.check.fail(
      `${self} counts ${counted} waiting requests against ${primary}, which was sent only ${given.length}`,
    )
  }
}
