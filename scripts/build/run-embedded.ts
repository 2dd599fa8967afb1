/**
 * Runs one of the bundle's programs from the assets of the single executable, whose own `require` finds only Node's
 * modules. The text of this function starts the executable and each of its threads, so it must import nothing.
 */
export function runEmbedded(folder: string, program: string): void {
  const sea = process.getBuiltinModule('node:sea')
  const { join } = process.getBuiltinModule('node:path')
  const { Script, constants } = process.getBuiltinModule('node:vm')
  const modules = new Map<string, { exports: unknown }>()

  function load(name: string): unknown {
    if (!name.startsWith('./')) {
      const builtin = process.getBuiltinModule(name)
      if (builtin === undefined) throw new Error(`the executable has no module ${name}`)
      return builtin
    }

    const known = modules.get(name)
    if (known !== undefined) return known.exports
    const module = { exports: {} }
    modules.set(name, module)

    const asset = folder + name.slice(1)
    // No real file can have this path, because the executable is not a directory.
    const filename = join(process.execPath, asset)
    // V8 ignores the compiled code if its flags differ from those of the build.
    const cachedData = new Uint8Array(sea.getRawAsset(`${asset}.cache`))
    // Without this, `import()` could not load a user's module, such as that of `--options`.
    const importModuleDynamically = constants.USE_MAIN_CONTEXT_DEFAULT_LOADER
    const script = new Script(sea.getAsset(asset, 'utf8'), { filename, cachedData, importModuleDynamically })

    const run = script.runInThisContext() as (...values: unknown[]) => void
    run(module.exports, load, module, filename, join(filename, '..'))
    return module.exports
  }

  load(`./${program}`)
}
