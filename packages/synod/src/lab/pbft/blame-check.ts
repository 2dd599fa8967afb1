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
 * A check of simulated PBFT runs, for one incarnation of an honest replica. A backup "blames" the primary for a request
 * when it starts its view-change timer for it, or counts its wait as a sign of a slow primary. (`state.pace.waited`
 * grows by one for each request that is counted in a status interval.)
 *
 * It may do so only if the primary was "given" the request: the backup has sent it there, or has seen it ordered.
 * Otherwise a faulty member could depose an honest primary by withholding a request from it.
 */
export class BlameCheck {
  private readonly check: Check
  private pbft: Pbft | undefined
  /** The highest request number that was given to a replica, keyed by that replica and the request's origin. */
  private readonly given = new Map<string, number>()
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
      const prePrepare = proposed ?? accepted
      if (prePrepare?.view !== state.view) continue

      const request = requestOf(state, prePrepare.sequence, prePrepare.digest)
      if (request !== undefined) this.noteGiven(primary, request)
    }
  }

  private noteGiven(replica: NodeId, { command }: Request): void {
    const key = `${replica} ${command.origin}`
    this.given.set(key, Math.max(this.given.get(key) ?? 0, command.sequence))
  }

  private wasGiven(replica: NodeId, { origin, sequence }: { origin: NodeId; sequence: number }): boolean {
    return sequence <= (this.given.get(`${replica} ${origin}`) ?? 0)
  }

  /**
   * Checks the replica whenever it sets a timer. It sets the view-change timer when it starts to time a request, and
   * the status timer at the end of each status interval, in which it has counted the waiting requests.
   */
  private timerSet(timer: TimerName): void {
    const { state, env } = present(this.pbft, 'a replica sets no timer in its constructor')
    const newWaits = state.pace.waited - this.waitedBefore
    if (timer === 'status') this.waitedBefore = state.pace.waited

    // Nobody is blamed by the `commits` timer, while no request is waiting, or by the primary itself.
    if (timer === 'commits' || Object.keys(state.waiting).length === 0) return
    const primary = primaryOf(state, state.view)
    if (primary === env.self) return

    this.noteOrdered(state, primary)

    if (timer === 'viewChange') this.checkAwaited(env.self, state, primary)
    else if (newWaits > 0) this.checkPace(env.self, state, primary, newWaits)
  }

  /** Checks the request for which the view-change timer runs. The timer may also await something else. */
  private checkAwaited(self: NodeId, { awaited }: PbftState, primary: NodeId): void {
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
