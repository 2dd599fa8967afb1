import { expect, test } from 'vitest'
import { Meter } from './meter.ts'

// The meter measures how long a cluster acknowledges no writes during a chaos run. Times are in milliseconds.

/** A meter whose clock the test sets. */
class ManualMeter extends Meter {
  readonly clock: { now: number }

  constructor(clock = { now: 0 }) {
    super(() => clock.now)
    this.clock = clock
  }

  recordWrite({ began, acknowledged }: { began: number; acknowledged: number }): void {
    this.clock.now = acknowledged
    this.served(began)
  }
}

test('the longest outage is the longest gap between acknowledged writes', () => {
  const meter = new ManualMeter()

  meter.recordWrite({ began: 0, acknowledged: 10 })
  meter.recordWrite({ began: 45, acknowledged: 50 })
  meter.recordWrite({ began: 45, acknowledged: 60 })

  expect(meter.longest).toEqual({ from: 10, to: 50 })
})

test('an outage at the end of a run counts until the clients stop', () => {
  const meter = new ManualMeter()
  meter.recordWrite({ began: 0, acknowledged: 10 })

  // The first `pause` says that the clients have stopped. A later one must not extend the outage.
  meter.clock.now = 100
  meter.pause()
  meter.clock.now = 900
  meter.pause()

  expect(meter.longest).toEqual({ from: 10, to: 100 })
})

test('failover ends only with a write that began after the leader was killed', async () => {
  const meter = new ManualMeter()
  const killedAt = 100
  const timeoutMs = 60_000
  meter.clock.now = killedAt
  const recovered = meter.leaderDies(timeoutMs)

  meter.recordWrite({ began: 95, acknowledged: 110 })
  expect(meter.afterLeaderDeath).toEqual([])

  meter.recordWrite({ began: 150, acknowledged: 400 })
  expect(await recovered).toBe(true)

  // Only the first such write counts.
  meter.recordWrite({ began: 450, acknowledged: 500 })
  expect(meter.afterLeaderDeath).toEqual([400 - killedAt])
})

test('a failover that times out resolves to false, and is not measured', async () => {
  const meter = new ManualMeter()
  const timeoutMs = 1
  expect(await meter.leaderDies(timeoutMs)).toBe(false)

  meter.recordWrite({ began: 2, acknowledged: 5 })
  expect(meter.afterLeaderDeath).toEqual([])
})
