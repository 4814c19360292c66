from ..dotenv.conftest import shop

__all__ = ["shop"]
