import { expect, test } from 'vitest'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// No variable of etcd or etcdctl is ignored silently. Each command also has another error, so that it never starts a
// member. Exit code 2 is a usage error.

/** Conflicts with the default election timeout, so that no member starts. */
const invalidHeartbeat = '--heartbeat-interval=900'

test.each([`start ${invalidHeartbeat}`, 'cluster dev --engine=pbft', 'snapshot restore missing.db'])(
  '%s refuses a variable that would have changed the member',
  async (command) => {
    const { code, stderr } = await runCommandInProcess(command.split(' '), { ETCD_DATA_DIR: '/var/lib/etcd' })

    expect(code).toBe(2)
    expect(stderr).toContain('ETCD_DATA_DIR to SYNOD_DATA_DIR')
  },
)

test('doctor reports the variables that a start would refuse', async () => {
  const { stdout } = await runCommandInProcess(['doctor'], { ETCD_CLIENT_CERT_AUTH: 'true', ETCD_NAME: 'b' })

  expect(stdout).toMatch(/^problem +settings .*ETCD_CLIENT_CERT_AUTH to .*ETCD_NAME to/)
})

test('variables that are overridden, have no effect, or come from Kubernetes do not stop a start', async () => {
  const { stderr } = await runCommandInProcess(['start', '--name=a', invalidHeartbeat], {
    // The flag overrides this one.
    ETCD_NAME: 'b',
    // These would change nothing.
    ETCD_MAX_WALS: '5',
    ETCD_CLIENT_CERT_AUTH: 'false',
    ETCD_INITIAL_CLUSTER_STATE: 'new',
    ETCD_DATA_DIR: '',
    // Kubernetes sets these for a service that is named "etcd".
    ETCD_SERVICE_HOST: '10.0.0.7',
    ETCD_PORT: 'tcp://10.0.0.7:2379',
  })

  // The only error is the one about the heartbeat interval.
  expect(stderr).toMatch(/^synod: --election-timeout[^\n]*\n$/)
})

test('the remaining variables are named in a warning, without their values', async () => {
  const environment = { ETCD_ROOT_PASSWORD: 'secret', ETCD_PORT_2379_TCP_PORT: '2379' }
  const { stderr } = await runCommandInProcess(['snapshot', 'restore', 'missing.db'], environment)

  expect(stderr).toContain('ignoring ETCD_ROOT_PASSWORD: ')
  expect(stderr).not.toContain('secret')
})

test('a client command never goes to the default endpoint when ETCDCTL_ENDPOINTS names another', async () => {
  const { url } = await startedNode()
  const environment = { ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: url }

  // The timeout is invalid, so even a command that missed the variable would connect to nothing.
  expect(await runCommandInProcess(['status', '--command-timeout=never'], environment)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('SYNOD_ENDPOINTS'),
  })

  // The flag overrides the variable, and other variables cause only a warning.
  expect(await runCommandInProcess(['status', '--endpoints', url], environment)).toMatchObject({ code: 0, stderr: '' })
  expect(await runCommandInProcess(['status', '--endpoints', url], { ETCDCTL_USER: 'root' })).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('ignoring ETCDCTL_USER'),
  })
})
