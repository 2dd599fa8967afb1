import { flushCompileCache, registerHooks } from 'node:module'

// This file is a part of the bundle that bundled-library.ts builds, and runs before a program that is to use it.

registerHooks({
  resolve(specifier, context, nextResolve) {
    const isSynod = specifier === 'synod' || specifier.startsWith('synod/')
    // A package can import itself by its name, so resolve the name as if this file had imported it.
    return nextResolve(specifier, isSynod ? { ...context, parentURL: import.meta.url } : context)
  },
})

// Node.js saves its compile cache only at a normal exit, but tests kill many of their programs.
setInterval(flushCompileCache, 500).unref()
