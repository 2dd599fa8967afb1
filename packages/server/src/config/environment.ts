import type { Command, Option } from 'commander'
import { UsageError } from '../base/exit.ts'
import { closest } from '../base/suggestions.ts'
import { optionsOf, takesValue, variablePrefix, yesOrNo } from './options.ts'

// Checks the `SYNOD_…` variables before commander, our command-line parser, reads them. Each option names its variable
// in `option.envVar`.

/** It has no flag. The container image sets it. */
export const defaultDataDirVariable = 'SYNOD_DEFAULT_DATA_DIR'

/**
 * The variables in which `synod replicate` looks for a secret, in this order. They have no flags, because other users of
 * a machine can see a command line.
 */
export const secretVariables: readonly string[] = ['SYNOD_SECRET', 'SYNOD_CLIENT_SECRET']

/** The variables with the secrets and tokens of `synod replicate serve`. Each has a flag that names a file instead. */
export const serveSecretVariables: readonly string[] = [
  'SYNOD_SECRET',
  'SYNOD_HTTP_TOKEN',
  'SYNOD_HTTP_READ_ONLY_TOKEN',
  'SYNOD_HTTP_MIGRATION_TOKEN',
  'SYNOD_HTTP_METRICS_TOKEN',
]

const allSecretVariables = [...secretVariables, ...serveSecretVariables]

type Environment = Readonly<Record<string, string | undefined>>

/**
 * Prepares the commands under `root` for reading Synod's variables. Throws a `UsageError` for an unknown variable or an
 * invalid boolean, and disconnects options from the variables that must not set them.
 */
export function checkEnvironment(environment: Environment, root: Command): void {
  const options = optionsOf(root)
  refuseUnknownVariables(environment, options)

  // commander sets an option whenever the variable named in `option.envVar` exists, whatever its value. Where that would
  // be wrong, make the option forget its variable.
  for (const option of options) {
    const name = option.envVar
    if (name === undefined) continue

    const value = environment[name]
    if (value !== undefined && !maySet(option, name, value)) delete option.envVar
  }
}

/**
 * A misspelled variable is an error: a cluster that silently starts with a default is worse than one that does not
 * start.
 */
function refuseUnknownVariables(environment: Environment, options: readonly Option[]): void {
  const known = new Set([
    ...options.flatMap(({ envVar }) => envVar ?? []),
    defaultDataDirVariable,
    ...allSecretVariables,
  ])
  for (const [name, value = ''] of Object.entries(environment)) {
    if (!name.startsWith(variablePrefix) || known.has(name) || isServiceLink(name, value)) continue

    // Compare without the common prefix, which would make all short names look similar.
    const byShortName = new Map([...known].map((variable) => [variable.slice(variablePrefix.length), variable]))
    const suggestion = byShortName.get(closest(name.slice(variablePrefix.length), byShortName.keys()) ?? '')
    const hint =
      suggestion === undefined ? 'see `synod <command> --help` for the known ones' : `did you mean ${suggestion}?`
    throw new UsageError(`the environment variable ${name} is unknown: ${hint}`)
  }
}

/** The server has no secret. Ignoring one would let the operator believe that its connections are secured. */
export function refuseSecretVariables(environment: Environment): void {
  const name = [...allSecretVariables, 'SYNOD_SECRET_FILE', 'SYNOD_HTTP_TOKEN_FILE'].find(
    (variable) => environment[variable] !== undefined,
  )
  if (name !== undefined)
    throw new UsageError(
      `${name} is only for \`synod replicate\`, and does not secure a server: unset it, and use certificates`,
    )
}

/** Whether a variable with this value may set the option. Throws a `UsageError` for an invalid boolean. */
function maySet(option: Option, name: string, value: string): boolean {
  // As in etcd, an empty variable sets nothing.
  if (value === '') return false

  const isMeantForSynod = !isServiceLink(name, value)
  if (takesValue(option)) return isMeantForSynod

  const isOn = yesOrNo(value)
  if (isOn === undefined) throw new UsageError(`${name} is ${JSON.stringify(value)}: expected true or false`)

  // A boolean has two options that read the same variable. A true value may only set `--flag`, and a false value may
  // only set `--no-flag`, which commander marks with `negate`.
  const agreesWithValue = isOn ? !option.negate : option.negate
  return isMeantForSynod && agreesWithValue
}

/**
 * Whether each of Synod's variables in the environment belongs to one of the commands under `root`. To start faster,
 * the program first builds only some of its commands. If this is false, it needs the others too, to tell their
 * variables from misspelled ones.
 */
export function coversEnvironment(environment: Environment, root: Command): boolean {
  const isKnown = (name: string): boolean =>
    name === defaultDataDirVariable || optionsOf(root).some(({ envVar }) => envVar === name)
  return Object.keys(environment).every((name) => !name.startsWith(variablePrefix) || isKnown(name))
}

/**
 * Whether Kubernetes has set this variable, rather than the operator. Kubernetes gives each pod variables that describe
 * the services in its namespace, and that begin with the service's name. A service named `synod-client` thus produces
 * variables that look like ours, such as `SYNOD_CLIENT_PORT=tcp://10.0.0.7:2379`.
 */
export function isServiceLink(name: string, value: string): boolean {
  if (/_SERVICE_(HOST|PORT(_\w+)?)$/.test(name) || /_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/.test(name))
    return true
  return name.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(value)
}
