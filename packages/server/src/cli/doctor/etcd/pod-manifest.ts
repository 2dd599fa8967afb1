import { basename, posix } from 'node:path'
import { UsageError } from '../../../base/exit.ts'
import { groupFlags, isSettingVariable, type EtcdDeployment } from './deployment.ts'

/** An object in the parsed YAML. */
type Fields = Readonly<Record<string, unknown>>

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
  // If the words begin with a flag, or there are none, the program is the image's entry point, which is assumed to be
  // etcd. Otherwise the first word is the program.
  const hasProgram = words[0]?.startsWith('-') === false
  const [program = '', ...etcdWords] = hasProgram ? words : ['etcd', ...words]
  if (containers.length === 0 || basename(program) !== 'etcd')
    throw new UsageError(`${file} does not run etcd directly: put etcd's settings in a file of ETCD_* variables`)

  const environment = environmentOf(container, pod)
  const { variables, unresolvedVariables } = etcdVariablesIn(environment)
  const { args, unresolvedFlags } = expandFlags(etcdWords, environment)
  // `unresolved` names what the manifest alone does not determine. `envFrom` imports variables from other resources.
  const imports = listIn(container, 'envFrom').length > 0 ? ['envFrom'] : []
  const unresolved = [...imports, ...unresolvedVariables, ...unresolvedFlags]

  const toHostPath = hostPathTranslator(objectsIn(container, 'volumeMounts'), objectsIn(spec, 'volumes'))
  return {
    args,
    variables,
    unresolved,
    // Findings are problems with the file itself, such as a malformed line. None is reported for a manifest.
    findings: [],
    locate: (path) => toHostPath(posix.resolve(textAt(container, 'workingDir') ?? '/', path)),
    memoryBytes: parseMemoryLimit(textAt(container, 'resources', 'limits', 'memory') ?? ''),
    runsAsImageUser: [container, spec].every((scope) => textAt(scope, 'securityContext', 'runAsUser') === undefined),
  }
}

/** A container's variables. A value is undefined if the manifest does not contain it, as when it is in a Secret. */
type Environment = ReadonlyMap<string, string | undefined>

/** Picks the variables that configure etcd. One whose value is unknown is reported by its name. */
function etcdVariablesIn(environment: Environment): {
  variables: Record<string, string>
  unresolvedVariables: string[]
} {
  const variables: Record<string, string> = {}
  const unresolvedVariables: string[] = []
  for (const [name, value] of environment) {
    if (!isSettingVariable(name)) continue
    if (value === undefined) unresolvedVariables.push(name)
    else variables[name] = value
  }
  return { variables, unresolvedVariables }
}

/** Expands the variables in etcd's flags. A flag that uses an unknown one is left out, and reported by its name. */
function expandFlags(
  words: readonly string[],
  environment: Environment,
): { args: string[]; unresolvedFlags: string[] } {
  const args: string[] = []
  const unresolvedFlags: string[] = []
  for (const flagWithValue of groupFlags(words)) {
    const expanded = flagWithValue.map((word) => expandVariables(word, environment))
    if (expanded.every((word) => word !== undefined)) {
      for (const word of expanded) args.push(word)
    } else {
      // The value is either a word of its own, or follows an equals sign.
      const [firstWord = ''] = flagWithValue
      unresolvedFlags.push(firstWord.replace(/=.*/s, ''))
    }
  }
  return { args, unresolvedFlags }
}

/** Reads the container's `env`. A `fieldRef` such as `metadata.name` is looked up in the Pod. */
function environmentOf(container: Fields, pod: Fields): Environment {
  const environment = new Map<string, string | undefined>()
  for (const { name, value, valueFrom } of objectsIn(container, 'env')) {
    // Kubernetes takes the value from `valueFrom` if there is one. `value` may refer to earlier variables.
    const fieldPath = (textAt(valueFrom, 'fieldRef', 'fieldPath') ?? '').split('.')
    const resolved = isObject(valueFrom) ? textAt(pod, ...fieldPath) : expandVariables(textAt(value) ?? '', environment)
    environment.set(textAt(name) ?? '', resolved)
  }
  return environment
}

/** Replaces `$(NAME)` with the variable's value, and `$$` with `$`. Returns undefined if a variable is unknown. */
function expandVariables(text: string, environment: Environment): string | undefined {
  // `split` keeps what the pattern captures, so literal text and references alternate: `a$(B)c$$d` becomes
  // `['a', '(B)', 'c', '$', 'd']`.
  const parts = text.split(/\$(\$|\([\w.-]+\))/).map((part, i) => {
    const isLiteral = i % 2 === 0 || part === '$'
    return isLiteral ? part : environment.get(part.slice(1, -1))
  })
  return parts.includes(undefined) ? undefined : parts.join('')
}

const exponentByUnit: Readonly<Record<string, number>> = { K: 1, M: 2, G: 3, T: 4 }

/** Parses a Kubernetes quantity such as `512Mi` or `2G`. Returns Infinity if it is missing, invalid or zero. */
function parseMemoryLimit(quantity: string): number {
  const [, count, unit = '', binarySuffix] = /^([\d.]+(?:e\d+)?)([kKMGT]?)(i?)$/.exec(quantity) ?? []
  const base = binarySuffix === 'i' ? 1024 : 1000
  const bytes = Number(count) * base ** (exponentByUnit[unit.toUpperCase()] ?? 0)
  return Number.isNaN(bytes) || bytes === 0 ? Infinity : bytes
}

/** Returns a function that translates a path in the container to the path on this machine. */
function hostPathTranslator(mounts: readonly Fields[], volumes: readonly Fields[]): (path: string) => string {
  // Only `hostPath` volumes are directories of this machine. `from` is the path in the container, and `to` on the host.
  const hostMounts = mounts.flatMap(({ name, mountPath, subPath }) => {
    const host = volumes.find((volume) => volume['name'] === name)?.['hostPath']
    if (!isObject(host)) return []
    return { from: String(mountPath).replace(/\/$/, ''), to: posix.join(String(host['path']), textAt(subPath) ?? '') }
  })
  // Mounts may be nested, so the longest match wins.
  hostMounts.sort((a, b) => b.from.length - a.from.length)

  return (path) => {
    const mount = hostMounts.find(({ from }) => `${path}/`.startsWith(`${from}/`))
    return mount === undefined ? path : posix.join(mount.to, path.slice(mount.from.length))
  }
}

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Follows the keys in `path`, and returns the value there if it is a string. Without keys, that value is `parent`. */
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
