import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { newFolder } from '../../../test/fixtures/connect/certificate-holder.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { synod, type Running, type RunOptions } from '../../../test/fixtures/processes.ts'
import { fakeSystemd } from '../../../test/fixtures/start/fake-systemd.ts'

// What `synod replicate serve` does for systemd and for the container image. `npm run deployment:check` uses real ones.

async function serve(flags: readonly string[], options: RunOptions): Promise<Running> {
  const server = synod(['replicate', 'serve', `--http-listen=127.0.0.1:${await freePorts(1)}`, ...flags], options)
  onTestFinished(async () => server.kill())
  return server
}

test('it reports to systemd that it is ready once it has a quorum, and that it stops', async () => {
  const { env, messages } = fakeSystemd()
  const port = await freePorts(2)
  const members = `--members=a=127.0.0.1:${port},b=127.0.0.1:${port + 1}`

  const member = await serve([`--data=${newFolder()}`, '--node=a', members], { env })
  await member.said(/waits to join/)
  expect(messages()).toEqual([])

  await serve([`--data=${newFolder()}`, '--node=b', members], {})
  const [url] = await member.said(/^http:\S+$/m)
  await expect.poll(messages).toEqual([`READY=1 STATUS=serves ${url}`])

  member.signal('SIGTERM')
  await expect.poll(() => messages().slice(1)).toEqual(['STOPPING=1'])
})

test('with local reads, a member that restarts is not ready either until it has a quorum', async () => {
  const { env, messages } = fakeSystemd()
  const port = await freePorts(3)
  const common = [`--members=a=127.0.0.1:${port},b=127.0.0.1:${port + 1}`, '--reads=local']
  const flagsOf = (name: string): string[] => [`--data=${newFolder()}`, `--node=${name}`, ...common]
  const a = flagsOf('a')
  const b = flagsOf('b')
  const founders = [await serve(a, {}), await serve(b, {})]
  for (const founder of founders) await founder.said(/^http:/m)
  for (const founder of founders) await founder.kill()

  const member = await serve([...a, `--http-listen=127.0.0.1:${port + 2}`], { env })
  const body = JSON.stringify({ requests: [{ type: 'execute', stmt: { sql: 'SELECT 1' } }] })
  await member.said(/listening for HTTP/)
  await fetch(`http://127.0.0.1:${port + 2}/v2/pipeline`, { method: 'POST', body })
  const health = await fetch(`http://127.0.0.1:${port + 2}/health`)

  // The command prints its URL as it reports, which takes longer.
  expect([health.status, member.stdout, messages()]).toEqual([503, '', []])

  await serve(b, {})
  await expect.poll(messages).toEqual([expect.stringContaining('READY=1')])
})

test.each([
  ['volume', []],
  ['from-flag', ['--data=from-flag']],
  ['from-module', ['--options=options.mjs']],
])('in the image, the data is in %s with the flags %j', async (expected, flags) => {
  const directory = newFolder()
  writeFileSync(join(directory, 'options.mjs'), "export default { data: 'from-module' }")

  const member = await serve(flags, { directory, env: { SYNOD_DEFAULT_DATA_DIR: 'volume' } })
  await member.said(/^http:/m)

  const used = ['volume', 'from-flag', 'from-module'].filter((name) => existsSync(join(directory, name)))
  expect(used).toEqual([expected])
})
