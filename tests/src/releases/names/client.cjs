// Prints what the client in a folder exports, and the members and options of its types. Parameters have no public names.
const ts = require('typescript');

const folder = process.argv[1];
const loaded = require(folder);
const file = `${folder}/index.d.ts`;
const program = ts.createProgram([file], { noLib: true, noResolve: true, types: [] });
const checker = program.getTypeChecker();

function printMembers(name, node) {
  if (ts.isConstructorDeclaration(node)) console.log(name, 'constructor');
  else if ((ts.isTypeElement(node) || ts.isClassElement(node)) && node.name) console.log(name, node.name.text);
  ts.forEachChild(node, child => printMembers(name, child));
}

for (const symbol of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)))) {
  if (symbol.flags & ts.SymbolFlags.Value && !(symbol.name in loaded)) continue;
  console.log(symbol.name);
  for (const declaration of symbol.declarations) printMembers(symbol.name, declaration);
}
