import type { Streaming, StreamHandler } from 'synod/grpc'
import { startInterval } from 'synod/runtime'
import type { EtcdContext } from './etcd-context.ts'
import { noLeader, refuse } from './failures.ts'

/** Looks in a row, an election timeout apart, that find no leader. */
const looksMax = 3

/** Ends the streams whose clients ask for a leader (`hasleader`), when there has been none for a while: they try another member. */
export class LeaderLoss {
  private readonly etcd: EtcdContext
  private readonly calls = new Map<Streaming, StreamHandler>()
  private timer: NodeJS.Timeout | undefined
  private looks = 0

  constructor(etcd: EtcdContext) {
    this.etcd = etcd
  }

  watch(call: Streaming, handler: StreamHandler): void {
    if (call.metadata('hasleader') !== 'true') return
    this.calls.set(call, handler)
    this.timer ??= startInterval(() => this.look(), this.etcd.config.electionTimeout)
  }

  private look(): void {
    for (const call of this.calls.keys()) if (call.isOver) this.calls.delete(call)
    this.looks = this.etcd.leader.isPresent ? 0 : this.looks + 1
    if (this.looks >= looksMax) {
      for (const [call, handler] of this.calls) {
        refuse(call, noLeader)
        handler.cancelled?.()
      }
      this.calls.clear()
    }
    if (this.calls.size > 0) return
    clearInterval(this.timer)
    this.timer = undefined
    this.looks = 0
  }
}
