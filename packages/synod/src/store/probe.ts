import type { MemberContext } from './member-context.ts'

/** An empty write, to learn whether the cluster decides. A read would not do: with PBFT it needs no primary. */
export class Probe {
  private readonly etcd: Pick<MemberContext, 'submit'>
  private isUnderWay = false

  constructor(etcd: Pick<MemberContext, 'submit'>) {
    this.etcd = etcd
  }

  /** Does nothing while the last one is under way. */
  send(decided: () => void = () => {}): void {
    if (this.isUnderWay) return
    this.isUnderWay = true
    const done = (): void => void (this.isUnderWay = false)
    const applied = (): void => {
      done()
      decided()
    }
    this.etcd.submit({ type: 'nothing' }, { applied, readable: done, failed: done })
  }
}
