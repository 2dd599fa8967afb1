import { spawnSync } from 'node:child_process'

/** The seed of the randomized checks: `TEST_SEED`, or else a part of the committed tree's hash. It is 1 without git. */
export function testSeed(): number {
  const given = process.env['TEST_SEED']
  if (given !== undefined) {
    if (!/^[1-9]\d{0,8}$/.test(given)) throw new Error(`TEST_SEED is "${given}": expected 1 to 999999999`)
    return Number(given)
  }
  const { status, stdout } = spawnSync('git', ['rev-parse', 'HEAD^{tree}'], { cwd: import.meta.dirname })
  return 1 + (status === 0 ? Number.parseInt(String(stdout).slice(0, 7), 16) : 0)
}
