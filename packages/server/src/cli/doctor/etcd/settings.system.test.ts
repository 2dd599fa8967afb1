import { expect, test } from 'vitest'
import { fileWith, runDoctorOn } from '../../../../test/fixtures/doctor/etcd-settings-file.ts'
import { folderWith } from '../../../../test/fixtures/etcd-files.ts'
import { freePorts } from '../../../../test/fixtures/ports.ts'
import { runCommandInProcess } from '../../../../test/fixtures/processes.ts'
import type { Finding } from '../finding.ts'

// Before etcd is stopped, `synod doctor --etcd FILE` tells the operator of every setting that Synod would refuse,
// whichever kind of file configures etcd. `runDoctorOn` runs it on a file with the given text, and returns its exit
// code and its findings (`checks`).

/** A Pod manifest whose second container is etcd, with these fields. */
const pod = (container: object, volumes: object[] = []): string =>
  JSON.stringify({ kind: 'Pod', spec: { containers: [{ name: 'sidecar' }, { name: 'etcd', ...container }], volumes } })

test("a Pod's files are found on the host, and the default image's user is checked against them", async () => {
  // The election timeout is invalid, so the checks that need a complete configuration are skipped.
  const path = folderWith({ 'etcd.yaml': 'data-dir: /mounted\nelection-timeout: 1' })
  const container = { args: ['--config-file=/mounted/etcd.yaml'], volumeMounts: [{ name: 'a', mountPath: '/mounted' }] }
  const imageChecks = async (more: object): Promise<Finding[]> => {
    const { checks } = await runDoctorOn(pod({ ...container, ...more }, [{ name: 'a', hostPath: { path } }]))
    return checks.filter(({ check }) => check === 'image')
  }

  // The image runs as user 65532, who may not use the test's folder.
  expect(await imageChecks({})).toMatchObject([
    { found: expect.stringContaining(`65532, and would fail to open ${path}`) },
  ])
  expect(await imageChecks({ securityContext: { runAsUser: 0 } })).toEqual([])
})

test("the capacity follows the unit's memory limit", async () => {
  const port = await freePorts(2)
  const urls = `--listen-client-urls=http://127.0.0.1:${port} --initial-advertise-peer-urls=http://127.0.0.1:${port + 1}`

  const { checks } = await runDoctorOn(
    `[Service]\nMemoryMax=300M\nExecStart=etcd --data-dir=${folderWith({})} ${urls}\n`,
  )

  // The capacity is a third of the memory.
  expect(checks.find(({ check }) => check === 'memory')?.found).toMatch(/^capacity for 100.0 MiB .*on this machine$/)
})

test.each([
  ['a manifest', pod({ command: ['etcd', '--heartbeat-interval', 'soon', '--discovery-srv=example.test'] })],
  ['an environment file', 'ETCD_HEARTBEAT_INTERVAL=soon\nETCD_DISCOVERY_SRV=example.test\n'],
  ['a variable with flags', 'DAEMON_ARGS="--heartbeat-interval soon\n  --discovery-srv=example.test"\n'],
  ['a unit', '[Service]\nExecStart=etcd --heartbeat-interval soon \\\n  --discovery-srv=example.test\n'],
  ['a configuration file', 'heartbeat-interval: soon\ndiscovery-srv: example.test\n'],
])('every refused setting in %s is reported', async (_, text) => {
  const { code, checks } = await runDoctorOn(text)

  expect(code).toBe(1)
  expect(checks.map(({ found }) => found).join()).toMatch(/heartbeat.interval.*soon.*discovery-srv/is)
})

test.each([
  ['kind: StatefulSet', 'is not a Pod'],
  [pod({ command: ['sh', '-c', 'etcd'] }), 'does not run etcd directly'],
  ['[Service]\nExecStart=/bin/sh -c etcd\n', 'does not run etcd directly'],
  ['some text', 'is not a systemd unit, a Pod manifest'],
  ['kind: *missing', 'Unresolved alias'],
])('the file %j is rejected', async (text, message) => {
  expect(await runCommandInProcess(['doctor', '--etcd', fileWith(text)])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(message),
  })
})

test('a flag beside --etcd is not silently ignored', async () => {
  expect(await runCommandInProcess(['doctor', '--etcd', 'etcd.yaml', '--name', 'a'])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('set --name there'),
  })
})
