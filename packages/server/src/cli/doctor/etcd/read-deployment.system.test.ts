import { writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { folderWith } from '../../../../test/fixtures/etcd-files.ts'
import type { EtcdDeployment } from './deployment.ts'
import { readEtcdDeployment } from './read-deployment.ts'

// Goal: doctor sees the arguments and variables that etcd gets, and reports what it cannot read. Method: sample files.
// `npm run deployment:check` also compares the result with the real systemd's.
//
// A result's `unresolved` lists the settings whose values cannot be known from the files alone.

/** Reads this text as the file of `--etcd`, on a machine without installed units. */
function read(text: string): EtcdDeployment {
  return readEtcdDeployment(join(folderWith({ file: text }), 'file'), [])
}

function warningsOf({ findings }: EtcdDeployment): string[] {
  return findings.flatMap(({ found, advice }) => (advice === undefined ? [] : `${found} -> ${advice}`))
}

test('a manifest gives flags and variables, with the paths of the host', () => {
  // The manifest has variables from the Pod's fields, an escaped `$` (`$$`), many YAML aliases (`*name`), a merge key
  // (`<<`) and an empty second document. The Pod's IP address is known only once it runs.
  const pod = read(`---
kind: Pod
metadata: { name: &name a, finalizers: [${'*name,'.repeat(150)}] }
spec:
  volumes: [{ name: data, hostPath: { path: /mnt/etcd } }]
  containers:
    - name: sidecar
    - name: etcd
      command: [/usr/local/bin/etcd, --name=$(NAME), --listen-peer-urls, 'http://$(POD_IP):2380']
      args: [--initial-cluster-token=$$(NAME)]
      env:
        - { name: NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
        - { name: ETCD_KEY_FILE, value: $(NAME).key, valueFrom: null }
      volumeMounts: [{ name: data, mountPath: /data }]
      <<: { resources: { limits: { memory: 1.5Gi } } }
---
`)

  expect(pod).toMatchObject({
    args: ['--name=a', '--initial-cluster-token=$(NAME)'],
    variables: { ETCD_KEY_FILE: 'a.key' },
    unresolved: ['--listen-peer-urls'],
    findings: [],
    memoryBytes: 1.5 * 2 ** 30,
  })

  // `locate` translates a path in the container to one on the host. /database is not inside the volume at /data.
  expect(['/data/a', 'data', '/database'].map(pod.locate)).toEqual(['/mnt/etcd/a', '/mnt/etcd', '/database'])
})

test('a shell script may have comments, quotes and continued lines', () => {
  const text = '# ETCD_NAME=x\nexport ETCD_NAME="a" # first\r\nETCD_INITIAL_CLUSTER=a=x,\\\nb=y\nETCD_DATA_DIR=$HOME\n'

  expect(read(text)).toMatchObject({
    variables: { ETCD_NAME: 'a', ETCD_INITIAL_CLUSTER: 'a=x,b=y' },
    unresolved: ['ETCD_DATA_DIR'],
  })
})

test('an environment file is read as systemd reads it, and no line is skipped silently', () => {
  // The empty lines check that a long file is read with the right line numbers.
  const file = read(`${'\n'.repeat(100_000)}ETCD_A = a \nETCD_B\nETCD_C=c # note\nETCD_D="d\nETCD_E=e`)

  expect(file.variables).toEqual({ ETCD_A: 'a', ETCD_C: 'c # note', ETCD_D: 'd\nETCD_E=e' })
  expect(warningsOf(file).join()).toMatch(/line 100002 is not.*line 100003 has a comment.*line 100004 opens a quote/)
  expect(read('## only comments\n').variables).toEqual({})
})

test('a unit is read with its drop-ins and environment files, whichever of them is named', () => {
  // The drop-in b.conf in etc hides the one in lib, and replaces the unit's command. In a unit, `%H` is the host name,
  // `$ARGS` is split into words, and `${ARGS}` is not.
  const folder = folderWith({
    'lib/etcd.service': '[Service]\nEnvironment=ETCD_NAME=%H ETCD_A=unit\nExecStart=/usr/bin/etcd --replaced',
    'lib/etcd.service.d/b.conf': '[Service]\nEnvironment=ETCD_HIDDEN=yes',
    'etc/etcd.service.d/b.conf': '[Service]\nExecStart=\nExecStart=-etcd $ARGS --c=${ARGS}\n--lost=1\nMemoryMax=1G',
    etcd: 'ETCD_A=file\nARGS=--a --b\nexport ETCD_B=1',
  })
  // Another drop-in names the environment files. `%p` is the unit's name, etcd, and `-` allows a file to be missing.
  const dropIn = `[Service]\nEnvironmentFile=-${folder}/%p\nEnvironmentFile=-${folder}/missing`
  writeFileSync(join(folder, 'lib/etcd.service.d/a.conf'), dropIn)

  // The unit's name with and without its suffix, the unit's file, and its environment file.
  for (const name of ['etcd', 'etcd.service', join(folder, 'lib/etcd.service'), join(folder, 'etcd')]) {
    const unit = readEtcdDeployment(name, [join(folder, 'etc'), join(folder, 'lib')])
    expect(unit).toMatchObject({ args: ['--a', '--b', '--c=--a --b'], unresolved: [], memoryBytes: 2 ** 30 })
    expect(unit.variables).toEqual({ ETCD_NAME: hostname(), ETCD_A: 'file' })
    // systemd ignores the line `--lost=1`, and the one with `export`.
    expect(warningsOf(unit).join()).toMatch(/b\.conf, line 4 is not.*etcd, line 3 is not/)
  }
})

test('wildcards and unknown specifiers in a unit are reported as unresolved', () => {
  const unit = read('[Service]\nExecStart=etcd --name %m\nEnvironmentFile=-/a/*')

  expect(unit.unresolved).toEqual(['/a/*', '%m'])
})

test('a unit under which Synod would not start gets the drop-in that it needs', () => {
  const unit = '[Service]\nType=notify\nExecStart=etcd\n'

  expect(warningsOf(read(unit))).toEqual([])
  expect(warningsOf(read(`${unit}MemoryDenyWriteExecute=true`)).join()).toContain('MemoryDenyWriteExecute=no to')

  // Without node:ffi, a helper process must report readiness.
  const olderNode = vi.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined)
  onTestFinished(() => olderNode.mockRestore())
  expect(warningsOf(read(unit)).join()).toContain('NotifyAccess=all to /etc/systemd/system/etcd.service.d/synod.conf')
  expect(warningsOf(read(`${unit}NotifyAccess=all`))).toEqual([])
})

test('an unknown name is reported as neither a file nor a unit', () => {
  expect(() => readEtcdDeployment('etcd3.service', [])).toThrow('no such file or systemd unit')
})
