import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { TestAuthority, writePair } from '../../../test/fixtures/certificates.ts'
import { despiteSpawns, freePorts } from '../../../test/fixtures/ports.ts'
import { main, Running, temporaryFolder } from '../../../test/fixtures/processes.ts'

// Synod can take the place of the etcd program in a cluster that kubeadm has set up. The test starts a real process.

/** The flags with which kubeadm starts etcd. */
function kubeadmFlags(folder: string, urls: { clients: string; peers: string; metrics: string }): string[] {
  const { clients, peers, metrics } = urls
  return `--advertise-client-urls=${clients} --cert-file=${folder}/server.crt --client-cert-auth=true
    --data-dir=${folder}/data --feature-gates=InitialCorruptCheck=true --initial-advertise-peer-urls=${peers}
    --initial-cluster=node1=${peers} --key-file=${folder}/server.key --listen-client-urls=${clients}
    --listen-metrics-urls=${metrics} --listen-peer-urls=${peers} --name=node1
    --peer-cert-file=${folder}/peer.crt --peer-client-cert-auth=true --peer-key-file=${folder}/peer.key
    --peer-trusted-ca-file=${folder}/ca.crt --snapshot-count=10000 --trusted-ca-file=${folder}/ca.crt
    --watch-progress-notify-interval=5s`.split(/\s+/)
}

test("kubeadm's command line starts through a link named etcd, and passes kubeadm's probes", async () => {
  using folder = temporaryFolder()
  const authority = new TestAuthority()
  writeFileSync(join(folder.path, 'ca.crt'), authority.pem)
  for (const file of ['server', 'peer'])
    writePair(folder.path, file, authority.issue({ name: 'node1', hosts: ['node1', 'localhost', '127.0.0.1', '::1'] }))
  const link = join(folder.path, 'etcd')
  symlinkSync(main, link)

  const port = await freePorts(3)
  const urls = {
    clients: `https://127.0.0.1:${port}`,
    peers: `https://127.0.0.1:${port + 1}`,
    metrics: `http://127.0.0.1:${port + 2}`,
  }
  // `despiteSpawns` tries again if a port is still in use. `said` waits until the process's output matches.
  const member = await despiteSpawns(async () => {
    const started = new Running(process.execPath, [link, ...kubeadmFlags(folder.path, urls)])
    onTestFinished(async () => started.kill())
    await started.said(/\{"level":"info","ts":.*"msg":"ready to serve client requests"\}/)
    return started
  })

  expect(member.stderr).not.toContain('has no effect')
  const probes = ['livez', 'readyz', 'health?exclude=NOSPACE&serializable=true']
  for (const path of probes) expect((await fetch(`${urls.metrics}/${path}`)).status).toBe(200)

  member.signal('SIGTERM')
  expect((await member.ended()).code).toBe(0)
})
