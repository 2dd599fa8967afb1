import { unknown } from '../finding.ts'
import { readAssignments } from './assignments.ts'
import { isSettingVariable, plainDeployment, type EtcdDeployment } from './deployment.ts'
import { splitWords } from './unit-words.ts'

// For `synod doctor --etcd`: derives etcd's settings from an environment file such as /etc/default/etcd.

/**
 * Reads an environment file without the systemd unit that uses it. A variable that holds flags, such as Debian's
 * `DAEMON_ARGS`, is taken as etcd's command line.
 */
export function fromEnvironmentFile(text: string, file: string): EtcdDeployment {
  const isScript = /^[ \t]*export\s/m.test(text)
  const { values, findings } = readAssignments(text, file, isScript)

  // Sort the variables into etcd's settings, its flags, and those whose values cannot be determined. A finding of the
  // kind `unknown` tells the user of something that could not be checked.
  const variables: Record<string, string> = {}
  const args: string[] = []
  const unresolved: string[] = []
  for (const [name, value] of values) {
    const hasFlags = /^\s*--?[a-z]/.test(value)
    // Only a shell could expand `$NAME`, `${NAME}` or `$(command)`.
    const needsShell = /\$[\w{(]/.test(value)
    if (!hasFlags && !isSettingVariable(name))
      findings.push(unknown('file', `${name} is not a setting of etcd, but its unit may use it`))
    else if (needsShell) unresolved.push(name)
    else if (hasFlags) args.push(...splitWords(value))
    else variables[name] = value
  }

  findings.push(unknown('unit', `only ${file} was read: if systemd starts etcd, use --etcd NAME.service`))
  return { ...plainDeployment, args, variables, unresolved, findings }
}
