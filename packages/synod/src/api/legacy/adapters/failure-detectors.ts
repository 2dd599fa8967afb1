// The failure detectors have two protected methods that were renamed after their release: `beat` became
// `sendHeartbeats`, and `hear` became `recordStamp`. A user's subclass may still call or override the old names, so the
// package exports the subclasses below in place of the current classes.
//
// The detector itself calls only the new names. To let an override of an old name take effect, each call makes a
// detour:
//
//     this.sendHeartbeats()  ->  this.beat(), which a user may override  ->  super.sendHeartbeats()
//
// Each class also overrides `Symbol.hasInstance`, so that the detectors that Synod's own code creates from the base
// class pass `instanceof`.
//
// The three classes have the same body. A mixin cannot replace them, because the declaration of a mixin cannot have
// protected methods.

import type { NodeId } from '../../../core/index.ts'
import type { Freshness } from '../../../protocols/failure-detectors/detector.ts'
import type { Stamp } from '../../../protocols/failure-detectors/messages.ts'
import * as accrual from '../../../protocols/failure-detectors/accrual.ts'
import * as heartbeat from '../../../protocols/failure-detectors/heartbeat.ts'
import * as perfect from '../../../protocols/failure-detectors/perfect.ts'
import { isInstance } from './instances.ts'

export class AccrualDetector extends accrual.AccrualDetector {
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, AccrualDetector)
  }

  /** @deprecated Use `sendHeartbeats`. */
  protected beat(): void {
    super.sendHeartbeats()
  }

  /** @deprecated Use `recordStamp`. */
  protected hear(stamp: Stamp, from: NodeId): Freshness {
    return super.recordStamp(stamp, from)
  }

  protected override sendHeartbeats(): void {
    this.beat()
  }

  protected override recordStamp(stamp: Stamp, from: NodeId): Freshness {
    return this.hear(stamp, from)
  }
}

export class HeartbeatDetector extends heartbeat.HeartbeatDetector {
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, HeartbeatDetector)
  }

  /** @deprecated Use `sendHeartbeats`. */
  protected beat(): void {
    super.sendHeartbeats()
  }

  /** @deprecated Use `recordStamp`. */
  protected hear(stamp: Stamp, from: NodeId): Freshness {
    return super.recordStamp(stamp, from)
  }

  protected override sendHeartbeats(): void {
    this.beat()
  }

  protected override recordStamp(stamp: Stamp, from: NodeId): Freshness {
    return this.hear(stamp, from)
  }
}

export class PerfectDetector extends perfect.PerfectDetector {
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, PerfectDetector)
  }

  /** @deprecated Use `sendHeartbeats`. */
  protected beat(): void {
    super.sendHeartbeats()
  }

  /** @deprecated Use `recordStamp`. */
  protected hear(stamp: Stamp, from: NodeId): Freshness {
    return super.recordStamp(stamp, from)
  }

  protected override sendHeartbeats(): void {
    this.beat()
  }

  protected override recordStamp(stamp: Stamp, from: NodeId): Freshness {
    return this.hear(stamp, from)
  }
}
