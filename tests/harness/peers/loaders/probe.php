<?php
// `php probe.php LOADER NAME...` loads the dotenv files of the current folder as an app would, and prints the variables.
if ($argv[1] === 'symfony') {
    require 'Symfony/Component/Dotenv/autoload.php';
    (new Symfony\Component\Dotenv\Dotenv())->loadEnv('.env');
} else {
    require 'Dotenv/autoload.php';
    Dotenv\Dotenv::createImmutable('.')->load();
}
$values = [];
foreach (array_slice($argv, 2) as $name) {
    $values[$name] = $_ENV[$name] ?? $_SERVER[$name] ?? null;
}
echo "\nPROBE:", json_encode($values), "\n";
