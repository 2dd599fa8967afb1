import { X509Certificate } from 'node:crypto'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { isConsentCurrent } from 'synod/internal/runtime'
import { ControlPlane } from './control-plane.ts'

// Goal: Kubernetes accepts the chart, and the chart refuses wrong values. Method: Helm renders it for a real API server.
// life.ts runs its pods.

const root = join(import.meta.dirname, '../..')
const chart = join(root, 'packaging/chart')
const plane = new ControlPlane()

beforeAll(async () => plane.start())
afterAll(async () => plane.stop())

function valuesFlag(values: object): string {
  return `--values=${plane.write('values.json', { image: 'synod', ...values })}`
}

async function render(values: object): Promise<{ readonly kind: string; readonly apiVersion: string }[]> {
  const text = await plane.succeed('helm', ['template', 'other', chart, valuesFlag(values)])
  return parseAllDocuments(text).flatMap(
    (document) => (document.toJS() as { kind: string; apiVersion: string } | null) ?? [],
  )
}

const everything = {
  // A parent chart passes these two.
  global: {},
  enabled: true,
  imagePullSecrets: [{ name: 'registry' }],
  replicas: 5,
  users: { app: { 'app/': 'readwrite', '': 'read' }, '7': {} },
  tls: { extraHosts: ['synod.example'], issuerRef: { kind: 'Issuer', name: 'synod' } },
  storage: { className: 'fast' },
  backups: { intervalHours: 6, command: 'upload "$BACKUP_FILE" $(date)' },
  acceptRevertedMajority: true,
  extraArgs: ['--election-timeout=2000'],
  env: [{ name: 'TZ', value: 'UTC' }],
  envFrom: [{ secretRef: { name: 'upload' } }],
  extraVolumes: [{ name: 'scratch', emptyDir: {} }],
  extraVolumeMounts: [{ name: 'scratch', mountPath: '/tmp' }],
  imagePullPolicy: 'Always',
  terminationGracePeriodSeconds: 2_000_000,
  service: { type: 'LoadBalancer', annotations: { of: 'service' } },
  commonLabels: { team: 'storage', 'app.kubernetes.io/name': 'ignored' },
  annotations: { of: 'set' },
  podLabels: { tier: 'data' },
  podAnnotations: { of: 'pod' },
  serviceAccount: { annotations: { of: 'account' } },
  podSecurityContext: { runAsUser: '', fsGroup: 1_000_680_000 },
  securityContext: { readOnlyRootFilesystem: false },
  nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1, preference: {} }] },
  antiAffinity: 'preferred',
  nodeSelector: { disk: 'ssd' },
  tolerations: [{ key: 'dedicated', operator: 'Exists' }],
  priorityClassName: 'high',
  monitoring: { enabled: true, labels: { release: 'prometheus' }, runbookBaseUrl: 'https://git.example/synod/' },
}

const { users: _users, backups: _backups, terminationGracePeriodSeconds: _grace, ...forBothModes } = everything
const everythingForSqlite = {
  ...forBothModes,
  mode: 'sqlite',
  sqlite: { archive: { url: 's3://bucket/shop', keep: '30d' }, https: true },
  acceptRevertedMajority: '2027-01-01',
}

test.each([
  ['the default values', {}],
  ['every option', everything],
  ['no pods and no backups', { replicas: 0, backups: { enabled: false } }],
  ['the mode sqlite', { mode: 'sqlite' }],
  ['every option of the mode sqlite', everythingForSqlite],
  ['the mode sqlite in maintenance', { mode: 'sqlite', sqlite: { maintenance: true, https: true } }],
])('the API server accepts %s, under the restricted pod security standard', async (_, values) => {
  await plane.succeed('helm', ['lint', '--strict', chart, valuesFlag(values)])

  // The API server does not have the schemas of cert-manager and the Prometheus Operator.
  const items = (await render(values)).filter(({ apiVersion }) => !/cert-manager|coreos/.test(apiVersion))
  const file = plane.write('objects.json', { apiVersion: 'v1', kind: 'List', items })
  const created = await plane.kubectl('create', '--dry-run=server', '--validate=strict', `--filename=${file}`)

  expect(created).toContain('statefulset.apps/other created')
})

test('labels and security settings reach the pods, but not the immutable selector', async () => {
  const set = (await render(everything)).find(({ kind }) => kind === 'StatefulSet')
  const selector = { 'app.kubernetes.io/name': 'synod', 'app.kubernetes.io/instance': 'other' }
  const labels = { ...selector, team: 'storage', tier: 'data' }

  expect(set).toHaveProperty('spec.selector.matchLabels', selector)
  expect(set).toHaveProperty('spec.template.metadata', { labels, annotations: { of: 'pod' } })
  expect(set).toHaveProperty('spec.template.spec.securityContext.fsGroup', 1_000_680_000)
  expect(set).not.toHaveProperty('spec.template.spec.securityContext.runAsUser')
  expect(set).toHaveProperty('spec.template.spec.containers.0.securityContext.readOnlyRootFilesystem', false)
})

test('the backup command is in a variable, because other users of the node can see the arguments', async () => {
  const set = (await render(everything)).find(({ kind }) => kind === 'StatefulSet')
  const variable = { name: 'SYNOD_BACKUP_COMMAND', value: 'upload "$$BACKUP_FILE" $$(date)' }

  expect(set).toHaveProperty('spec.template.spec.containers.0.env', expect.arrayContaining([variable]))
  expect(JSON.stringify(set)).not.toContain('--backup-command')
})

test('the members accept a reverted majority only if the value is set', async () => {
  const flag = '"--accept-reverted-majority"'

  expect(JSON.stringify(await render({}))).not.toContain(flag)
  expect(JSON.stringify(await render({ acceptRevertedMajority: true }))).toContain(flag)
})

test('a restore is named by a string, because Helm may reformat a number at the next upgrade', async () => {
  const objects = await render({ acceptRevertedMajority: '2027-01-01' })

  expect(JSON.stringify(objects)).toContain('"--accept-reverted-majority=2027-01-01"')
  await expect(render({ acceptRevertedMajority: 20_270_101 })).rejects.toThrow('acceptRevertedMajority')
})

test('every object names its namespace, which helm template does not add', async () => {
  for (const object of [...(await render({})), ...(await render(everything)), ...(await render(everythingForSqlite))])
    expect(object).toHaveProperty('metadata.namespace', 'prod')
})

test("a load balancer's IP addresses are valid in the server certificate", async () => {
  const objects = await render({ tls: { extraHosts: ['192.0.2.7', '2001:db8::7', '7.example'] } })
  const [, encoded = ''] = /"name":"other-member".*?"tls\.crt":"(.*?)"/.exec(JSON.stringify(objects)) ?? []

  expect(new X509Certificate(Buffer.from(encoded, 'base64')).subjectAltName).toContain(
    'DNS:7.example, IP Address:127.0.0.1, IP Address:192.0.2.7, IP Address:2001:DB8:0:0:0:0:0:7',
  )
})

test("certificates expire within the 30 days that cert-manager's default CA always has left", async () => {
  const certificate = (await render(everything)).find(({ kind }) => kind === 'Certificate')
  expect(certificate).toMatchObject({ spec: { duration: '720h', renewBefore: '480h' } })
})

test("the alerts use the release's job, namespace, replicas, backup interval and runbook URL", async () => {
  const rules = JSON.stringify((await render(everything)).find(({ kind }) => kind === 'PrometheusRule'))

  expect(new Set(rules.match(/job=\\"[^\\]*/g))).toEqual(new Set([String.raw`job=\"prod/other`]))
  expect(rules).toContain(String.raw`absent(up{job=\"prod/other\",namespace=\"prod\"})`)
  expect(rules).toContain('}) < 5"')
  expect(rules).toContain('> 6 * 3600')
  expect(rules).toContain('> 2 * 6 * 3600')
  expect(rules).toContain('"runbook_url":"https://git.example/synod/docs/operate/')
})

test.each([
  ['https://git.example/synod', 'https://git.example/synod/docs/'],
  ['', 'docs/'],
])('with the runbook URL %j, links begin with %s', async (runbookBaseUrl, start) => {
  const objects = await render({ monitoring: { enabled: true, runbookBaseUrl } })
  expect(JSON.stringify(objects)).toContain(`"runbook_url":"${start}`)
})

test.each([0, 1_000_000, '0', '90s', '1.5h', '1h30m'])('the retention %j reaches the member', async (retention) => {
  const objects = await render({ compactionRetention: retention })
  expect(JSON.stringify(objects)).toContain(`"--auto-compaction-retention=${retention}"`)
})

test('the memory request follows the limit', async () => {
  const objects = await render({ resources: { limits: { memory: '2Gi' } } })
  const { spec } = objects.find(({ kind }) => kind === 'StatefulSet') as { spec?: { template: { spec: object } } }
  const metadata = { name: 'small' }
  const pod = { ...spec?.template.spec, serviceAccountName: 'small' }
  const volumes = ['data', 'backups', 'member', 'root'].map((name) => ({ name, emptyDir: {} }))
  const file = plane.write('pod.json', { apiVersion: 'v1', kind: 'Pod', metadata, spec: { ...pod, volumes } })

  await plane.kubectl('create', 'serviceaccount', 'small')
  const created = await plane.kubectl('create', '--dry-run=server', '--output=json', `--filename=${file}`)
  expect(JSON.parse(created)).toHaveProperty('spec.containers.0.resources.requests.memory', '2Gi')
})

test.each([
  [{ image: '' }, /set image/],
  [{ replica: 5 }, /'replica' not allowed/],
  [{ compactionRetention: '1day' }, /compactionRetention is "1day": expected a duration/],
  [{ storage: { size: '8GB' } }, /storage\.size is "8GB": expected a size/],
  [{ backups: { size: '20' } }, /backups\.size is "20": expected a size/],
  [{ tls: { issuerRef: { kind: 'Issuer' } } }, /tls\.issuerRef: set name/],
  [{ tls: { caCert: 'text' } }, /tls\.caCert needs tls\.caKey/],
  [{ users: { root: {} } }, /root always exists/],
  [{ users: { 'member.other': {} } }, /member\.other/],
  [{ users: { app: { 'app/': 'all' } } }, /'read', 'write', 'readwrite'/],
  [{ sqlite: { archive: { url: 's3://bucket/shop' } } }, /sqlite has no effect with mode=etcd/],
  [{ sqlite: { createSecrets: false } }, /sqlite has no effect with mode=etcd/],
  [{ mode: 'sqlite', users: { app: {} } }, /users has no effect with mode=sqlite/],
  [{ mode: 'sqlite', backups: { keep: 3 } }, /backups has no effect with mode=sqlite/],
  [{ mode: 'sqlite', tls: { extraHosts: ['db.example'] } }, /tls has no effect with mode=sqlite/],
  [{ mode: 'sqlite', service: { type: 'LoadBalancer' } }, /in plain text: set sqlite\.https=true/],
  [{ mode: 'sqlite', acceptRevertedMajority: true }, /acceptRevertedMajority needs a name/],
  [{ mode: 'sqlite', sqlite: { archive: { url: 'bucket/shop' } } }, /sqlite\/archive\/url/],
])('the chart refuses %j', async (values, message) => {
  const { code, stderr } = await plane.run('helm', ['template', 'other', chart, valuesFlag(values)])
  expect([code, stderr]).toEqual([1, expect.stringMatching(message)])
})

function names(objects: readonly object[], kind: string): string[] {
  return (objects as { kind: string; metadata: { name: string } }[]).flatMap((one) =>
    one.kind === kind ? one.metadata.name : [],
  )
}

describe('the mode sqlite', () => {
  test('generates its secrets, unless the operator provides them', async () => {
    const generated = await render({ mode: 'sqlite' })
    const provided = await render({ mode: 'sqlite', sqlite: { createSecrets: false } })

    expect(names(generated, 'Secret')).toEqual(['other-members', 'other-tokens'])
    expect(names(provided, 'Secret')).toEqual([])
  })

  test('with HTTPS, the probes and Prometheus use it too', async () => {
    const objects = await render(everythingForSqlite)
    const set = objects.find(({ kind }) => kind === 'StatefulSet')
    const monitor = objects.find(({ kind }) => kind === 'PodMonitor')

    expect(names(objects, 'Certificate')).toEqual(['other-member'])
    expect(JSON.stringify(set)).not.toMatch(/--http-insecure|"scheme":"HTTP"/)
    expect(monitor).toHaveProperty('spec.podMetricsEndpoints.0.scheme', 'https')
  })

  test('Prometheus gets a token of its own, which allows only the metrics', async () => {
    const objects = await render({ mode: 'sqlite', monitoring: { enabled: true } })
    const set = objects.find(({ kind }) => kind === 'StatefulSet')
    const monitor = objects.find(({ kind }) => kind === 'PodMonitor')
    const secretKeyRef = { name: 'other-metrics', key: 'token' }
    const variable = { name: 'SYNOD_HTTP_METRICS_TOKEN', valueFrom: { secretKeyRef } }

    expect(names(objects, 'Secret')).toContain('other-metrics')
    expect(monitor).toHaveProperty('spec.podMetricsEndpoints.0.authorization.credentials', secretKeyRef)
    expect(set).toHaveProperty('spec.template.spec.containers.0.env', expect.arrayContaining([variable]))
  })

  test("has its own alerts and dashboard, and the archive's alerts only with an archive", async () => {
    const withArchive = JSON.stringify(await render(everythingForSqlite))
    const withoutArchive = JSON.stringify(await render({ mode: 'sqlite', monitoring: { enabled: true } }))

    expect(withArchive).toMatch(/synod-sqlite\.json.*SynodSqliteUnavailable.*SynodSqliteArchiveBehind/)
    expect(withArchive).toContain('}) < 5"')
    expect(withoutArchive).toContain('SynodSqliteUnavailable')
    expect(withoutArchive).not.toMatch(/SynodSqliteArchive|etcd_/)
  })

  describe('in an upgrade of three pods', () => {
    beforeAll(async () => {
      const values = valuesFlag({ mode: 'sqlite' })
      await plane.succeed('helm', ['install', 'shop', chart, values])
    })

    async function upgrade(readyReplicas: number, values: object): Promise<string> {
      const patch = JSON.stringify({ status: { replicas: 3, readyReplicas } })
      await plane.kubectl('patch', 'statefulset/shop', '--subresource=status', '--type=merge', `--patch=${patch}`)

      return plane.succeed('helm', [
        'upgrade',
        'shop',
        chart,
        '--dry-run=server',
        valuesFlag({ mode: 'sqlite', ...values }),
      ])
    }

    test.each([
      [3, { mode: 'etcd' }, /this release has the mode sqlite/],
      [3, { replicas: 1 }, /there are 3 pods, and fewer pods remove no member/],
      [2, {}, /only 2 of 3 pods are ready/],
      [0, {}, /only 0 of 3 pods are ready/],
    ])('refuses %i ready pods with the values %j', async (ready, values, message) => {
      await expect(upgrade(ready, values)).rejects.toThrow(message)
    })

    test.each([
      [3, { replicas: 5 }],
      [2, { replicas: 0 }],
      [2, { upgradeWithoutQuorum: true }],
      [0, { sqlite: { maintenance: true } }],
      [0, { acceptRevertedMajority: '2027-01-01' }],
    ])('accepts %i ready pods with the values %j, and keeps the secrets', async (ready, values) => {
      const manifests = await upgrade(ready, values)

      expect(manifests).toContain('kind: StatefulSet')
      expect(manifests).not.toContain('kind: Secret')
    })
  })
})

describe('the consent of the mode sqlite', () => {
  test('a rendering without a cluster gives no consent of its own', async () => {
    const byDefault = JSON.stringify(await render({ mode: 'sqlite' }))
    const given = JSON.stringify(await render({ mode: 'sqlite', sqlite: { create: '2020-01-02' } }))

    expect(byDefault).not.toContain('SYNOD_CREATE')
    expect(given).toContain('{"name":"SYNOD_CREATE","value":"2020-01-02"}')
  })

  test('an installation chooses the date, and an upgrade keeps it', async () => {
    const values = valuesFlag({ mode: 'sqlite', upgradeWithoutQuorum: true })
    const dateAfterUpgrade = async (): Promise<string | undefined> => {
      const manifests = await plane.succeed('helm', ['upgrade', 'dated', chart, '--dry-run=server', values])
      return /SYNOD_CREATE, value: "(.*?)"/.exec(manifests)?.[1]
    }
    await plane.succeed('helm', ['install', 'dated', chart, values])
    expect(isConsentCurrent(await dateAfterUpgrade())).toBe(true)

    await plane.kubectl('set', 'env', 'statefulset/dated', 'SYNOD_CREATE=2020-01-02')

    expect(await dateAfterUpgrade()).toBe('2020-01-02')
  })
})
