// Gives a private name another name, as a later release of a framework or a library might. FX_RENAME is a regular
// expression for the name, and FX_RENAME_IN one for the paths of the files. Loading this file renames it in CommonJS.
// As a module of hooks, it also does so in ES modules.
import Module from 'node:module';

const { FX_RENAME, FX_RENAME_IN = '/node_modules/' } = process.env;
const [name, files] = [new RegExp(FX_RENAME, 'g'), new RegExp(FX_RENAME_IN)];

// A shorthand property, which the pattern marks with the group `shorthand`, keeps its value.
const renamed = (found, ...rest) => (rest.at(-1).shorthand ? `${found}Renamed: ${found}` : `${found}Renamed`);
const rename = (source, file) => (files.test(file) ? String(source).replace(name, renamed) : source);

export async function load(url, context, next) {
  const loaded = await next(url, context);
  return loaded.format === 'module' ? { ...loaded, source: rename(loaded.source, url) } : loaded;
}

const compile = Module.prototype._compile;
Module.prototype._compile = function compileRenamed(source, file, ...more) {
  return compile.call(this, rename(source, file), file, ...more);
};

// If the name is that of a file, the hooks of the preload get another path to it.
const loadFile = Module._extensions['.js'];
Module._extensions['.js'] = function moved(module, file) {
  return loadFile.call(this, module, file.endsWith(`/${FX_RENAME}`) ? file.replace(/[^/]+$/, './$&') : file);
};
