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

function lines(...texts: readonly string[]): string {
  return texts.join('\n')
}

/** Reads this text as the file of `--etcd`, on a machine without installed units. */
function read(text: string): EtcdDeployment {
  return readEtcdDeployment(join(folderWith({ file: text }), 'file'), [])
}

/** The findings that have advice, each as one line. */
function warningsOf({ findings }: EtcdDeployment): string[] {
  return findings.flatMap(({ found, advice }) => (advice === undefined ? [] : `${found} -> ${advice}`))
}

test('a manifest gives flags and variables, with the paths of the host', () => {
  // Besides ordinary flags, the manifest has these special cases:
  //
  // - NAME comes from the Pod's name, "a". POD_IP is known only once the Pod runs, so its flag stays unresolved.
  // - `$$` is an escaped `$`, so the token is the literal text `$(NAME)`.
  // - 150 YAML aliases (`*name`), a merge key (`<<`) that sets the memory limit, and an empty second document. None of
  //   these may cause a finding.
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
  expect(pod.locate('/data/a')).toBe('/mnt/etcd/a')
  expect(pod.locate('data')).toBe('/mnt/etcd')
  expect(pod.locate('/database')).toBe('/database')
})

test('a shell script may have comments, quotes and continued lines', () => {
  const text = lines(
    '# ETCD_NAME=x',
    'export ETCD_NAME="a" # this line ends with CRLF\r',
    'ETCD_INITIAL_CLUSTER=a=x,\\',
    'b=y',
    'ETCD_DATA_DIR=$HOME\n',
  )

  expect(read(text)).toMatchObject({
    variables: { ETCD_NAME: 'a', ETCD_INITIAL_CLUSTER: 'a=x,b=y' },
    unresolved: ['ETCD_DATA_DIR'],
  })
})

test('an environment file is read as systemd reads it, and no line is skipped silently', () => {
  // The empty lines check that a long file is read with the right line numbers.
  const emptyLines = '\n'.repeat(100_000)
  const statements = lines(
    'ETCD_A = a ', // Spaces around the name and the value are dropped.
    'ETCD_B', // Line 100002 is not an assignment.
    'ETCD_C=c # note', // systemd keeps a trailing comment as part of the value.
    'ETCD_D="d', // This quote is never closed, so the value includes the next line.
    'ETCD_E=e',
  )
  const file = read(emptyLines + statements)

  expect(file.variables).toEqual({ ETCD_A: 'a', ETCD_C: 'c # note', ETCD_D: 'd\nETCD_E=e' })
  expect(warningsOf(file).join()).toMatch(/line 100002 is not.*line 100003 has a comment.*line 100004 opens a quote/)
})

test('a file with only comments sets no variables', () => {
  expect(read('## only comments\n').variables).toEqual({})
})

test('a unit is read with its drop-ins and environment files, whichever of them is named', () => {
  const folder = folderWith({
    // `%H` is the host name.
    'lib/etcd.service': lines(
      '[Service]',
      'Environment=ETCD_NAME=%H ETCD_A=unit',
      'ExecStart=/usr/bin/etcd --replaced',
    ),
    // This drop-in is hidden by the next one, which has the same name.
    'lib/etcd.service.d/b.conf': lines('[Service]', 'Environment=ETCD_HIDDEN=yes'),
    'etc/etcd.service.d/b.conf': lines(
      '[Service]',
      'ExecStart=', // Discards the unit's command.
      'ExecStart=-etcd $ARGS --c=${ARGS}', // `$ARGS` is split into words, and `${ARGS}` is not.
      '--lost=1',
      'MemoryMax=1G',
    ),
    // The environment file.
    etcd: lines('ETCD_A=file', 'ARGS=--a --b', 'export ETCD_B=1'),
  })
  // Another drop-in names the environment files. `%p` is the unit's name, etcd, and `-` allows a file to be missing.
  const dropIn = lines('[Service]', `EnvironmentFile=-${folder}/%p`, `EnvironmentFile=-${folder}/missing`)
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

/** With `Type=notify`, systemd waits until the service reports that it is ready. */
const notifyingUnit = '[Service]\nType=notify\nExecStart=etcd\n'

test('a unit under which Synod would not start gets the drop-in that it needs', () => {
  expect(warningsOf(read(notifyingUnit))).toEqual([])

  const hardened = read(`${notifyingUnit}MemoryDenyWriteExecute=true`)
  expect(warningsOf(hardened).join()).toContain('MemoryDenyWriteExecute=no to')
})

test('without node:ffi, a helper process reports readiness, which the unit must allow', () => {
  const olderNode = vi.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined)
  onTestFinished(() => olderNode.mockRestore())

  expect(warningsOf(read(notifyingUnit)).join()).toContain(
    'NotifyAccess=all to /etc/systemd/system/etcd.service.d/synod.conf',
  )
  expect(warningsOf(read(`${notifyingUnit}NotifyAccess=all`))).toEqual([])
})

test('an unknown name is reported as neither a file nor a unit', () => {
  expect(() => readEtcdDeployment('etcd3.service', [])).toThrow('no such file or systemd unit')
})
