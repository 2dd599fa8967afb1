import { basename, posix } from 'node:path'
import { UsageError } from '../../../base/exit.ts'
import { groupFlags, isSettingVariable, type EtcdDeployment } from './deployment.ts'

/**
 * Derives the command line and the environment that the kubelet gives etcd's container, for `synod doctor --etcd`.
 * `pod` is unvalidated YAML in which every scalar is a string, so it is read through `textAt`, `listIn` and
 * `objectsIn`.
 */
export function fromPod(pod: Fields, file: string): EtcdDeployment {
  const { spec } = pod
  const containers = objectsIn(spec, 'containers')
  const container = containers.find(({ name }) => name === 'etcd') ?? containers[0] ?? {}

  const words = [...listIn(container, 'command'), ...listIn(container, 'args')].map((word) => textAt(word) ?? '')
  // Without a command, the image's entry point gets the flags.
  const hasProgram = words[0]?.startsWith('-') === false
  const program = hasProgram ? words.shift() : 'etcd'
  if (containers.length === 0 || basename(program ?? '') !== 'etcd')
    throw new UsageError(`${file} does not run etcd directly: put etcd's settings in a file of ETCD_* variables`)

  const values = environmentOf(container, pod)
  const variables: Record<string, string> = {}
  const unresolved = listIn(container, 'envFrom').length > 0 ? ['envFrom'] : []
  for (const [name, value] of values) {
    if (!isSettingVariable(name)) continue
    if (value === undefined) unresolved.push(name)
    else variables[name] = value
  }

  // A flag that refers to an unknown variable is left out, and reported by its name.
  const args = groupFlags(words).flatMap((flag) => {
    const expanded = flag.map((word) => expand(word, values))
    if (expanded.every((word) => word !== undefined)) return expanded
    const flagName = flag.join('=').replace(/=.*/s, '')
    unresolved.push(flagName)
    return []
  })

  const onHost = hostPaths(objectsIn(container, 'volumeMounts'), objectsIn(spec, 'volumes'))
  return {
    args,
    variables,
    unresolved,
    findings: [],
    locate: (path) => onHost(posix.resolve(textAt(container, 'workingDir') ?? '/', path)),
    memoryBytes: bytesOf(textAt(container, 'resources', 'limits', 'memory') ?? ''),
    runsAsImageUser: [container, spec].every((scope) => textAt(scope, 'securityContext', 'runAsUser') === undefined),
  }
}

/**
 * The container's environment variables. A value is undefined if the manifest does not contain it, as when it comes
 * from a Secret. A `fieldRef` such as `metadata.name` is looked up in the Pod.
 */
function environmentOf(container: Fields, pod: Fields): Map<string, string | undefined> {
  const values = new Map<string, string | undefined>()
  for (const { name, value, valueFrom } of objectsIn(container, 'env')) {
    const field = (textAt(valueFrom, 'fieldRef', 'fieldPath') ?? '').split('.')
    const resolved = isObject(valueFrom) ? textAt(pod, ...field) : expand(textAt(value) ?? '', values)
    values.set(textAt(name) ?? '', resolved)
  }
  return values
}

/** Replaces `$(NAME)`, and `$$` with `$`. Returns undefined if a variable is unknown. */
function expand(text: string, values: ReadonlyMap<string, string | undefined>): string | undefined {
  // Splitting at a capture group puts each `$` or `(NAME)` at an odd index, between the literal parts.
  const parts = text
    .split(/\$(\$|\([\w.-]+\))/)
    .map((part, i) => (i % 2 === 0 || part === '$' ? part : values.get(part.slice(1, -1))))
  return parts.includes(undefined) ? undefined : parts.join('')
}

/** Parses a Kubernetes quantity such as `512Mi` or `2G`. Returns Infinity if it is missing, invalid or zero. */
function bytesOf(quantity: string): number {
  const [, count, unit = '', binary] = /^([\d.]+(?:e\d+)?)([kKMGT]?)(i?)$/.exec(quantity) ?? []
  const base = binary === 'i' ? 1024 : 1000
  // K is 1, M is 2, and so on. No unit gives 0.
  const exponent = ' KMGT'.indexOf(unit.toUpperCase())
  return Number(count) * base ** exponent || Infinity
}

/** Returns a function that translates a path in the container to the path on this machine. */
function hostPaths(mounts: readonly Fields[], volumes: readonly Fields[]): (path: string) => string {
  const mapped = mounts.flatMap(({ name, mountPath, subPath }) => {
    const host = volumes.find((volume) => volume['name'] === name)?.['hostPath']
    if (!isObject(host)) return []
    return { from: String(mountPath).replace(/\/$/, ''), to: posix.join(String(host['path']), textAt(subPath) ?? '') }
  })
  // Mounts may be nested, so the longest match wins.
  mapped.sort((a, b) => b.from.length - a.from.length)

  return (path) => {
    const mount = mapped.find(({ from }) => `${path}/`.startsWith(`${from}/`))
    return mount === undefined ? path : posix.join(mount.to, path.slice(mount.from.length))
  }
}

type Fields = Readonly<Record<string, unknown>>

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Follows the keys in `path`, and returns the string there, if it is one. */
function textAt(parent: unknown, ...path: readonly string[]): string | undefined {
  const value = path.reduce((at, key) => (isObject(at) ? at[key] : undefined), parent)
  return typeof value === 'string' ? value : undefined
}

function listIn(parent: unknown, key: string): readonly unknown[] {
  const list = isObject(parent) ? parent[key] : undefined
  return Array.isArray(list) ? list : []
}

function objectsIn(parent: unknown, key: string): Fields[] {
  return listIn(parent, key).filter(isObject)
}
