import { expect, test } from 'vitest'
import { versioned } from '../../src/api/index.ts'
import type { CommandContext } from '../../src/machine/index.ts'
import { simulateReplicas } from '../../src/testing/replicas/simulate-replicas.ts'
import { counter } from '../fixtures/replicate/local-cluster.ts'

/** Parses a member's Prometheus metrics. The keys keep their labels, and lose the prefix `synod_replicate_`. */
function samplesOf(member: { prometheusMetrics(): string }): Record<string, number> {
  const samples = member.prometheusMetrics().matchAll(/^synod_replicate_(\S+) (.*)$/gm)
  return Object.fromEntries([...samples].map(([, name = '', value]) => [name, Number(value)]))
}

test('the metrics count each call once, and follow the state and the peers', async () => {
  // A counter that rejects negative numbers. Each command also sets the same timer, for `timers_pending` to count.
  const machine = versioned({
    version: 1,
    initial: counter.initial,
    apply: (total: number, add: number, { schedule, now }: CommandContext) => {
      schedule('later', now + 3_600_000, 1)
      return counter.apply(total, add)
    },
  })

  await simulateReplicas({ machine, seed: 1, disturbances: false }, async (replicas) => {
    const a = replicas.replica('a')
    expect(samplesOf(a)).toMatchObject({ ready: 0, last_comparison_timestamp_seconds: 0 })

    // One command succeeds, one is rejected, and one has an unknown outcome. Then come a read and a crash.
    await a.propose(1, { key: 'k' })
    await expect(a.propose(-1)).rejects.toThrow('only grows')
    const controller = new AbortController()
    const aborted = a.propose(1, { signal: controller.signal })
    await replicas.sleep(1)
    controller.abort()
    await expect(aborted).rejects.toMatchObject({ name: 'Unknown' })
    await a.read()
    replicas.crash('c')
    await replicas.sleep(3000)

    const samples = samplesOf(a)
    expect(samples).toMatchObject({
      ready: 1,
      // With c down, the cluster of three cannot lose another member.
      failures_tolerated: 0,
      'member_healthy{member="b"}': 1,
      'member_healthy{member="c"}': 0,
      lag_entries: 0,
      // A bucket counts the commands that took at most `le` seconds. Only the successful command is timed.
      'command_duration_seconds_bucket{le="0.000125"}': 0,
      'command_duration_seconds_bucket{le="+Inf"}': 1,
      'commands_rejected_total{code="thrown"}': 1,
      commands_unknown_total: 1,
      read_wait_seconds_count: 1,
      // The members regularly compare their states, and the last comparison has covered all commands.
      uncompared_commands: 0,
      // The timer `later` is set, and is not overdue.
      timers_pending: 1,
      timer_delay_seconds: 0,
      idempotency_keys: 1,
    })
    // The members have compared their states since the simulation began, on 1 January 2030. A precision of -2 allows a
    // difference of 50 seconds.
    expect(samples['last_comparison_timestamp_seconds']).toBeCloseTo(Date.UTC(2030) / 1000, -2)
    expect(Object.values(samples).every(Number.isFinite)).toBe(true)
  })
})
